# Prometheus alert rules for the output of `zkr overview --prometheus`. See "Monitoring" in the manual.
# They assume that each scrape target monitors one ensemble, and that the output is renewed every minute.
groups:
  - name: zkr-recipes
    rules:
      - alert: ZooKeeperElectionWithoutLeader
        # An election without candidates is only an empty znode, so only Prometheus remembers it. An election also has no series
        # if it or an ancestor has become unreadable. The two cases look alike, and a missed outage costs more.
        # A pause excuses a missing leader until zkr overview reports no_leader.
        expr: >-
          zkr_election_leaders == 0
          unless (zkr_election_paused_seconds > 0 unless ignoring (finding, level) zkr_recipe_finding{finding="no_leader"})
          or (last_over_time(zkr_election_leaders[1d]) unless zkr_election_leaders)
          and ignoring (path) zkr_overview_up == 1
          and ignoring (path) zkr_overview_omitted_recipes == 0
          unless ignoring (finding, level) zkr_recipe_finding{finding="not_read"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The election {{ $labels.path }} has no leader, or can no longer be read."
      - alert: ZooKeeperRegistryEmpty
        expr: >-
          zkr_registry_members == 0
          or (last_over_time(zkr_registry_members[1d]) unless zkr_registry_members)
          and count_over_time(zkr_registry_members[1d]) >= 10
          and ignoring (path) zkr_overview_up == 1
          and ignoring (path) zkr_overview_omitted_recipes == 0
          unless ignoring (finding, level) zkr_recipe_finding{finding="not_read"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "All members, instances or brokers of {{ $labels.path }} have left."
      - alert: ZooKeeperExpectedRecipeMissing
        expr: zkr_recipe_finding{finding="expected"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.path }} is missing, or has fewer members than --expect asks for."
      - alert: ZooKeeperLeaderFlapping
        # In a rolling restart, each candidate may lead once, and the first may then lead again.
        expr: changes(zkr_election_fencing_token[30m]) >= clamp_min(max_over_time(zkr_election_waiters[30m]) + 3, 6)
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.path }} has changed at least six times in 30 minutes."
      - alert: ZooKeeperJobOverdue
        # While an overdue job is retried, it alternates between the two findings.
        expr: >-
          max_over_time(zkr_recipe_finding{finding="job_overdue"}[10m])
          and ignoring (finding) zkr_recipe_finding{finding=~"job_overdue|job_hanging"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The job {{ $labels.path }} is overdue, or has missed its last firing."
      - alert: ZooKeeperJobHanging
        expr: zkr_recipe_finding{finding="job_hanging"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A run of the job {{ $labels.path }} is still going on, although the next successful run is overdue."
      - alert: ZooKeeperQueueStuck
        # Workers that are restarted during every task take tasks, but finish none.
        expr: >-
          max without (finding, level) (
            zkr_queue_stalled_seconds > 600
            or zkr_recipe_finding{finding="no_worker"}
            or max_over_time(zkr_queue_oldest_ready_seconds[5m]) > 600 and changes(zkr_queue_ended_tasks[10m]) == 0)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The queue {{ $labels.path }} has tasks that no worker takes or finishes."
      - alert: ZooKeeperQueueDeadLetters
        expr: zkr_queue_tasks{state="dead"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The queue {{ $labels.path }} has dead letters."
      - alert: ZooKeeperPartitionUnowned
        expr: zkr_recipe_finding{finding="partitions_unowned"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.path }} have no owner."
      - alert: ZooKeeperPartitionCrashLooping
        expr: zkr_group_crash_looping_partitions > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.path }} keep being restarted."
      - alert: ZooKeeperPauseForgotten
        expr: zkr_group_paused_seconds > 6 * 3600 or zkr_job_paused_seconds > 6 * 3600 or zkr_election_paused_seconds > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The election, job or partition group {{ $labels.path }} has been paused for more than six hours."
      - alert: ZooKeeperRecipeProblem
        # The problems that have no alert of their own.
        expr: zkr_recipe_finding{level="problem", finding!~"expected|no_brokers|no_leader|job_overdue|job_hanging|partitions_unowned|crash_looping"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} has the problem {{ $labels.finding }}. Run zkr overview for details."
      - alert: ZooKeeperOverviewTruncated
        expr: zkr_overview_omitted_recipes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: zkr overview has reached its limit of series, so some recipes have no metrics.
      - alert: ZooKeeperOverviewIncomplete
        expr: zkr_overview_complete == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: zkr overview cannot read all znodes. Run it for details.
      - alert: ZooKeeperOverviewStale
        expr: time() - zkr_overview_timestamp_seconds > 300 or absent(zkr_overview_timestamp_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus has no current output of zkr overview, so the other alerts cannot fire.
