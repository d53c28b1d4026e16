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
