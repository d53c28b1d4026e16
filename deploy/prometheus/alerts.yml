# Alerts for Prometheus. The first group has the conditions of Apache ZooKeeper's own alert rules, and one more, and works with both
# kinds of servers; the second uses metrics that only Zoetrope has.
# Servers with the same labels job, namespace, service and ensemble count as one ensemble. Labels may be missing.
# Other programs have metrics of the same names, such as jvm_* and nodejs_*. `and on (job, instance) znode_count` leaves them out.
groups:
  - name: zookeeper
    rules:
      - alert: ServerDown
        # A target is a server if it has had a server's metrics in the last week, or if its job has such a name.
        expr: >-
          (up == 0 and on (job, instance) last_over_time({__name__=~"znode_count|looking_count"}[1w]))
          or up{job=~"(?i)(.*[^a-z])?(zookeeper|zoetrope|zk)([^a-z].*)?"} == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot be scraped" }
      - alert: NoLeader
        expr: >-
          count by (job, namespace, service, ensemble) (last_over_time(quorum_size[1h]))
          unless count by (job, namespace, service, ensemble) (leader_uptime)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Nobody leads: no write is possible" }
      - alert: TwoLeaders
        expr: count by (job, namespace, service, ensemble) (leader_uptime) > 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} servers say that they lead" }
      - alert: LeaderElected
        expr: increase(election_time_count[5m]) > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} took part in an election" }
      - alert: TooManyConnections
        expr: num_alive_connections > 50
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has {{ $value }} client connections" }
      - alert: TooManyZnodes
        expr: znode_count > 1000000
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} holds {{ $value }} znodes" }
      - alert: TooMuchData
        expr: approximate_data_size / 1024 / 1024 > 1024
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} holds {{ $value }} MiB" }
      - alert: TooManyWatches
        expr: watch_count > 10000 and on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has {{ $value }} watches" }
      - alert: TooManyOpenFiles
        expr: open_file_descriptor_count > 300 and on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has {{ $value }} open files" }
      - alert: SlowLog
        expr: rate(fsynctime_sum[1m]) > 100
        for: 1m
        labels: { severity: warning }
        annotations:
          { summary: "{{ $labels.instance }} waits {{ $value }} ms of each second for its log" }
      - alert: SlowSnapshots
        expr: rate(snapshottime_sum[5m]) > 100
        for: 1m
        labels: { severity: warning }
        annotations:
          { summary: "{{ $labels.instance }} spends {{ $value }} ms of each second on snapshots" }
      - alert: SlowAnswers
        expr: avg_latency > 100 and on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} responds in {{ $value }} ms on average" }
      - alert: HeapFull
        expr: jvm_memory_bytes_used / jvm_memory_bytes_max{area="heap"} > 0.8 and on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses {{ $value }} of its heap" }
      - alert: ReplicaDiverged
        expr: digest_mismatches_count > 0
        labels: { severity: critical }
        annotations:
          {
            summary: "The tree of {{ $labels.instance }} differs from its leader's: see zoetrope compare",
          }

  - name: zoetrope
    rules:
      - alert: LearnerBehind
        expr: zoetrope_learner_lag_seconds > 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Server {{ $labels.learner }} acknowledges {{ $value }} s late" }
      - alert: EventLoopBlocked
        expr: nodejs_eventloop_lag_p99_seconds > 0.2 and on (job, instance) znode_count
        for: 1m
        labels: { severity: warning }
        annotations:
          { summary: "{{ $labels.instance }} makes every client wait for {{ $value }} s" }
      - alert: MemoryFull
        expr: process_memory_bytes / process_memory_limit_bytes > 0.8 and on (job, instance) znode_count
        labels: { severity: warning }
        annotations:
          { summary: "{{ $labels.instance }} uses {{ $value }} of its memory, and is killed at 1" }
      - alert: TreeNearlyFull
        expr: (tree_memory_bytes / tree_memory_limit_bytes > 0.8) < 1
        labels: { severity: warning }
        annotations:
          { summary: "The tree of {{ $labels.instance }} has {{ $value }} of its greatest size" }
      - alert: TreeFull
        expr: tree_memory_bytes >= tree_memory_limit_bytes
        labels: { severity: critical }
        annotations: { summary: "The tree of {{ $labels.instance }} is full, and may not grow" }
      - alert: DiskFull
        expr: zoetrope_disk_full == 1
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has no room to write: writes wait" }
      - alert: DiskHangs
        expr: zoetrope_disk_stalled == 1 and zoetrope_disk_full == 0
        labels: { severity: critical }
        annotations: { summary: "A write to the disk of {{ $labels.instance }} does not end" }
      - alert: LeaderWasDeserted
        expr: increase(zoetrope_leader_desertions[10m]) > 0
        labels: { severity: warning }
        annotations:
          {
            summary: "{{ $labels.instance }} and a quorum have given up a leader that was silent or could not work",
          }
      - alert: VoterUnreachable
        expr: zoetrope_unreachable_voters > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not reach {{ $value }} voters" }
      - alert: NobodyCanLead
        expr: zoetrope_election_constrained == 1
        labels: { severity: critical }
        annotations:
          {
            summary: "Only {{ $labels.instance }} reaches a quorum, and it lacks the newest history",
          }
      - alert: WaitsForRepair
        expr: zoetrope_damaged == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          {
            summary: "{{ $labels.instance }} has lost its history, and no intact quorum has repaired it",
          }
      - alert: FilesWereDamaged
        expr: zoetrope_repairs > 0 or zoetrope_scrub_findings > 0
        labels: { severity: warning }
        annotations:
          {
            summary: "{{ $labels.instance }} has repaired corruption since its start: check its disk and memory",
          }
