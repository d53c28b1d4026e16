# For `promtool test rules`: several ensembles and a standalone server in one Prometheus.
rule_files: [../../deploy/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'znode_count{job="alone", instance="1"}', values: 5+0x20 }
      - { series: 'quorum_size{job="zk", namespace="a", instance="2"}', values: 3+0x20 }
      - { series: 'leader_uptime{job="zk", namespace="a", instance="2"}', values: 1+0x20 }
      - { series: 'leader_uptime{job="zk", namespace="a", instance="3"}', values: _x15 1+0x5 }
      - { series: 'quorum_size{job="zk", namespace="b", instance="4"}', values: 3+0x5 stale }
      - { series: 'leader_uptime{job="zk", namespace="b", instance="4"}', values: 1+0x5 stale }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 5m, exp_samples: [] }
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="NoLeader", namespace="b"}', value: 1 }
          - { labels: '{alertname="TwoLeaders", namespace="a"}', value: 1 }

  # Other programs in the same Prometheus cause no alert, whatever their metrics say.
  - interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="web"}', values: 1+0x5 0+0x200 }
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="pods", instance="api"}', values: 1+0x200 }
      - {
          series: 'jvm_memory_bytes_used{job="pods", instance="kafka", area="heap"}',
          values: 9+0x200,
        }
      - {
          series: 'jvm_memory_bytes_max{job="pods", instance="kafka", area="heap"}',
          values: 10+0x200,
        }
      - { series: 'avg_latency{job="pods", instance="api"}', values: 500+0x200 }
      - { series: 'watch_count{job="pods", instance="api"}', values: 50000+0x200 }
      - { series: 'open_file_descriptor_count{job="pods", instance="kafka"}', values: 500+0x200 }
      - { series: 'up{job="pods", instance="died"}', values: 1+0x5 0+0x200 }
      - { series: 'znode_count{job="pods", instance="died"}', values: 5+0x5 stale }
      - { series: 'looking_count{job="pods", instance="died"}', values: 1+0x5 stale }
      - { series: 'up{job="prod/zookeeper", instance="never started"}', values: 0+0x200 }
      - { series: 'znode_count{job="pods", instance="busy"}', values: 5+0x200 }
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="pods", instance="busy"}', values: 1+0x200 }
      - {
          series: 'jvm_memory_bytes_used{job="pods", instance="busy", area="heap"}',
          values: 9+0x200,
        }
      - {
          series: 'jvm_memory_bytes_max{job="pods", instance="busy", area="heap"}',
          values: 10+0x200,
        }
      - { series: 'process_memory_bytes{job="pods", instance="busy"}', values: 9+0x200 }
      - { series: 'process_memory_limit_bytes{job="pods", instance="busy"}', values: 10+0x200 }
      - { series: 'tree_memory_bytes{job="pods", instance="busy"}', values: 9+0x200 }
      - { series: 'tree_memory_limit_bytes{job="pods", instance="busy"}', values: 10+0x200 }
      - { series: 'tree_memory_bytes{job="pods", instance="full"}', values: 10+0x200 }
      - { series: 'tree_memory_limit_bytes{job="pods", instance="full"}', values: 10+0x200 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="ServerDown", instance="died"}', value: 1 }
          - { labels: '{alertname="ServerDown", instance="never started"}', value: 1 }
          - { labels: '{alertname="EventLoopBlocked", instance="busy"}', value: 1 }
          - { labels: '{alertname="HeapFull", instance="busy"}', value: 1 }
          - { labels: '{alertname="MemoryFull", instance="busy"}', value: 1 }
          - { labels: '{alertname="TreeNearlyFull", instance="busy"}', value: 1 }
          - { labels: '{alertname="TreeFull", instance="full"}', value: 1 }
