# Prometheus alert rules for the output of `zkr check --prometheus`. See "Monitoring" in the manual.
# They assume that each scrape target monitors one ensemble.
groups:
  - name: zkr-servers
    rules:
      - alert: ZooKeeperQuorumLost
        # A check that cannot tell (NaN) does not end an outage.
        expr: zkr_ensemble_quorum != 1 and min_over_time(zkr_ensemble_quorum[5m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The ensemble has no quorum, or commits no writes. Run zkr doctor for details.
      - alert: ZooKeeperQuorumFlapping
        expr: resets(zkr_ensemble_quorum[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: The ensemble has stopped committing writes at least three times in 30 minutes.
      - alert: ZooKeeperCheckCritical
        expr: zkr_check_status == 2 unless zkr_ensemble_quorum == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: zkr check reports CRITICAL, for example because the only server is down or the servers' data differs.
      - alert: ZooKeeperSeveralLeaders
        expr: zkr_ensemble_leaders > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: More than one server reports being the leader or standalone.
      - alert: ZooKeeperServerDown
        expr: zkr_server_serving == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.server }} is not serving clients, or does not tell its role."
      - alert: ZooKeeperServerFlapping
        expr: resets(zkr_server_serving[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.server }} has stopped serving at least three times in 30 minutes."
      - alert: ZooKeeperServerListOutdated
        expr: zkr_ensemble_listed_nonmembers + zkr_ensemble_unlisted_voters > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The server list differs from the ensemble's configuration. Run zkr status for details.
      - alert: ZooKeeperServerLagging
        expr: zkr_server_lag_transactions > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.server }} lags more than 10,000 transactions behind the leader."
      - alert: ZooKeeperServerOverloaded
        expr: zkr_server_outstanding_requests > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 100 requests are waiting for a reply from {{ $labels.server }}."
      - alert: ZooKeeperCertificateExpiresSoon
        # A server that is down shows no certificate.
        expr: last_over_time(zkr_certificate_expiry_timestamp_seconds[15m]) - time() < 21 * 86400 > 0
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.owner }} expires within 21 days."
      - alert: ZooKeeperCertificateExpired
        expr: last_over_time(zkr_certificate_expiry_timestamp_seconds[15m]) - time() <= 0
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.owner }} has expired."
      - alert: ZooKeeperCheckIncomplete
        expr: zkr_check_complete == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server or the ensemble's configuration cannot be examined. Run zkr check for details.
      - alert: ZooKeeperCheckStale
        expr: time() - zkr_check_timestamp_seconds > 300 or absent(zkr_check_timestamp_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus has no current output of zkr check, so the other alerts cannot fire.
