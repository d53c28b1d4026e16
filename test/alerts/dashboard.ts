/**
 * The metrics that Grafana's ZooKeeper dashboard (10465) reads from a leader. For summaries, it reads the 0.99
 * quantile.
 */
export const DASHBOARD_METRICS: readonly string[] = [
  "approximate_data_size",
  "avg_latency",
  "bytes_received_count",
  "commit_count",
  "connection_drop_count",
  "connection_rejected",
  "election_time_count",
  "ephemerals_count",
  "global_sessions",
  "leader_uptime",
  "learners",
  'local_write_committed_time_ms{quantile="0.99"}',
  "max_file_descriptor_count",
  "max_latency",
  "min_latency",
  "open_file_descriptor_count",
  "outstanding_requests",
  "packets_received",
  "packets_sent",
  "proposal_count",
  'proposal_latency{quantile="0.99"}',
  "quorum_size",
  'server_write_committed_time_ms{quantile="0.99"}',
  "synced_followers",
  "synced_non_voting_followers",
  "synced_observers",
  "uptime",
  "znode_count",
];
