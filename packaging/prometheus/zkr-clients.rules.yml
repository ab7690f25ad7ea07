# Prometheus alert rules for programs that use zkr::prometheus_observer. See "Monitoring" in the manual.
# A counter with labels appears only with its first event, which increase() does not see. The `unless` term covers that case.
groups:
  - name: zkr-clients
    rules:
      - alert: ZooKeeperClientDisconnected
        expr: zkr_connected == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The client is not connected to any server.
      - alert: ZooKeeperClientSessionLost
        expr: >-
          increase(zkr_disconnects_total{cause=~"session_lost|timed_out"}[10m]) > 0
          or (zkr_disconnects_total{cause=~"session_lost|timed_out"} > 0 unless last_over_time(zkr_disconnects_total[1h] offset 10m))
        labels: {severity: warning}
        annotations:
          summary: The client has lost its session, and with it all its locks.
      - alert: ZooKeeperClientLeaseNearlyLost
        expr: increase(zkr_lease_left_ratio_bucket{le="0.1"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A lease was renewed with at most a tenth of the session timeout left.
      - alert: ZooKeeperClientHandlerThrew
        expr: increase(zkr_callback_exceptions_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: An exception has escaped from a handler.
      - alert: ZooKeeperClientHandlersSlow
        expr: rate(zkr_watch_lag_seconds_sum[5m]) / rate(zkr_watch_lag_seconds_count[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Watch events wait for more than a second on average before their handlers run.
