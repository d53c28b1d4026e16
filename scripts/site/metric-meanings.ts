/** What each metric means, for the site's list of metrics (metrics-page.ts). */

/** By the heading of a section, and by the name of a metric. */
export type Meanings = Readonly<Record<string, Readonly<Record<string, string>>>>;

export const MEANINGS: Meanings = {
  "The tree": {
    znode_count: "The number of znodes. As in Apache, the root counts twice.",
    ephemerals_count: "The number of ephemeral znodes.",
    approximate_data_size:
      "The bytes of all paths and data. The process needs more memory than that.",
    write_per_namespace:
      "The bytes of path and data of each write, by top-level znode, if any client may list these.",
    ttl_node_created_count: "TTL nodes that were created, also by a replay of the log.",
    ttl_node_deleted_count: "TTL nodes that were deleted, also by a replay of the log.",
    digest_mismatches_count: "Transactions after which the tree differed from the leader's.",
  },

  "Sessions and connections": {
    global_sessions: "The sessions of the whole ensemble.",
    local_sessions: "The sessions that only this server knows (`localSessionsEnabled`).",
    stale_sessions_expired:
      "Sessions that this server has expired as a leader or standalone server.",
    num_alive_connections: "The open client connections of this server.",
    connection_request_count: "Client connections that were accepted.",
    connection_rejected:
      "Connections that were rejected because of `maxClientCnxns` or `maxCnxns`.",
    connection_drop_count: "Connections that the server reset, or that its throttle rejected.",
    connection_revalidate_count: "Sessions that clients have resumed at this server.",
    revalidate_count: "How often a learner has asked this leader whether a session may be resumed.",
    sessionless_connections_expired:
      "Connections that were closed because they opened no session in time.",
    auth_failed_count: "Failed authentications.",
    ensemble_auth_success: "Clients that have named this ensemble as the one that they expect.",
    ensemble_auth_fail: "Clients that have expected another ensemble.",
    client_memory_bytes:
      "The memory for the responses, requests, watches and identities of all clients.",
    client_memory_largest_bytes: "The memory of the client that uses most.",
    client_memory_limit_bytes: "The value of `zoetrope.clientMemory`.",
  },

  Memory: {
    tree_memory_bytes: "The memory that the znodes and their ACLs take.",
    tree_memory_limit_bytes:
      "The value of `zoetrope.treeMemory`. At this size, a leader refuses to let the tree grow.",
    process_memory_bytes: "The resident memory of the process.",
    process_memory_limit_bytes:
      "The memory of the machine, or the limit of the container if that is lower.",
  },

  Requests: {
    outstanding_requests: "Requests that have arrived and have no response yet.",
    avg_latency:
      "The average time from a request to its response, in ms, since the start or the last reset.",
    min_latency: "The shortest time from a request to its response, in ms.",
    max_latency: "The longest time from a request to its response, in ms.",
    readlatency: "The time to respond to a request that does not become a transaction, in ms.",
    updatelatency: "The time to respond to a request that becomes a transaction, in ms.",
    zoetrope_request_seconds: "The time from a request to its response.",
    packets_received: "Messages from clients. It only grows, but is a gauge as in Apache.",
    packets_sent:
      "Responses and watch events to clients. It only grows, but is a gauge as in Apache.",
    bytes_received_count: "Bytes from clients.",
    response_bytes: "Bytes to clients.",
    last_client_response_size: "The bytes of the latest response; -1 before the first one.",
    min_client_response_size: "The bytes of the smallest response.",
    max_client_response_size: "The bytes of the largest response.",
    throttled_ops:
      "Requests that were rejected after waiting longer than `throttled_op_wait_time`.",
    large_requests_rejected: "Requests that were rejected because of `largeRequestMaxBytes`.",
  },

  "Requests by operation": {
    op_count_total:
      "The requests that this server has completed for its clients, including failed ones.",
    op_count_create_session: "Sessions that were created for the clients of this server.",
    op_count_add_watch: "Completed `addWatch` requests.",
    op_count_check: "Completed `check` requests, in all their variants.",
    op_count_check_watches: "Completed `checkWatches` requests.",
    op_count_close_session: "Completed `closeSession` requests.",
    op_count_create: "Completed `create` requests, in all their variants.",
    op_count_delete: "Completed `delete` requests, in all their variants.",
    op_count_exists: "Completed `exists` requests.",
    op_count_get_acl: "Completed `getACL` requests.",
    op_count_get_all_children_number: "Completed `getAllChildrenNumber` requests.",
    op_count_get_children: "Completed `getChildren` requests, in all their variants.",
    op_count_get_data: "Completed `getData` requests.",
    op_count_get_ephemerals: "Completed `getEphemerals` requests.",
    op_count_multi: "Completed `multi` requests.",
    op_count_multi_read: "Completed `multiRead` requests.",
    op_count_ping: "Completed `ping` requests.",
    op_count_reconfig: "Completed `reconfig` requests.",
    op_count_remove_watches: "Completed `removeWatches` requests.",
    op_count_set_acl: "Completed `setACL` requests.",
    op_count_set_data: "Completed `setData` requests.",
    op_count_set_watches: "Completed `setWatches` requests, in all their variants.",
    op_count_sync: "Completed `sync` requests.",
    op_count_who_am_i: "Completed `whoAmI` requests.",
  },

  Watches: {
    watch_count: "The watches of this server's clients.",
    node_created_watch_count: "How many watchers each NodeCreated event has reached.",
    node_deleted_watch_count: "How many watchers each NodeDeleted event has reached.",
    node_changed_watch_count: "How many watchers each NodeDataChanged event has reached.",
    node_children_watch_count: "How many watchers each NodeChildrenChanged event has reached.",
  },

  Replication: {
    quorum_size: "The number of voters in the configuration.",
    learners: "On a leader: the connected followers and observers.",
    synced_followers: "On a leader: the synchronized followers, including those without a vote.",
    synced_non_voting_followers: "On a leader: the synchronized followers that have no vote.",
    synced_observers: "On a leader or an observer master: its synchronized observers.",
    pending_syncs: "On a leader: the `sync` requests that wait.",
    proposal_count: "Transactions that this server has proposed as a leader.",
    commit_count: "Transactions that this server has committed as a leader.",
    last_proposal_size: "On a leader: the bytes of the latest proposal.",
    min_proposal_size: "On a leader: the bytes of the smallest proposal.",
    max_proposal_size: "On a leader: the bytes of the largest proposal.",
    learner_proposal_received_count: "Proposals that this server has received from a leader.",
    learner_commit_received_count: "Transactions from a leader that this server has applied.",
    quorum_ack_latency: "On a leader: the time from a proposal to its commit, in ms.",
    proposal_latency:
      "The time from a proposal until it arrives here, in ms. It compares two clocks.",
    propagation_latency:
      "The time from a proposal until it is applied here, in ms. It compares two clocks.",
    local_write_committed_time_ms:
      "The time from commit to apply for this server's clients. It is always 0.",
    server_write_committed_time_ms:
      "The time from commit to apply for all other writes. It is always 0.",
    zoetrope_learner_unacked_txns:
      "On a leader: the transactions that a learner has not acknowledged.",
    zoetrope_learner_lag_seconds:
      "On a leader: how long a learner's acknowledgement has been outstanding.",
    zoetrope_learner_unsent_bytes: "On a leader: the bytes that wait to be sent to a learner.",
    diff_count: "Learners that this server has synchronized by sending transactions.",
    snap_count: "Learners that this server has synchronized by sending its whole tree.",
    follower_sync_time:
      "The time from the first attempt to reach a leader until a follower serves, in ms.",
    observer_sync_time:
      "The time from the first attempt to reach a leader until an observer serves, in ms.",
  },

  Elections: {
    leader_uptime:
      "The time for which this server has been the leader, in ms. Only a leader has it.",
    looking_count: "How often this server has begun to look for a leader.",
    election_time: "The time from the start of an election until this server serves again, in ms.",
    unavailable_time: "The same as `election_time`.",
    zoetrope_leader_suspected: "1 if this server's leader is silent or cannot work.",
    zoetrope_leader_suspicions: "How often this server has suspected its leader.",
    zoetrope_leader_desertions: "How often this server has left a leader that a quorum suspected.",
    zoetrope_leader_appointments:
      "Elections that heartbeats have decided. This suggests a partial partition.",
    zoetrope_unreachable_voters:
      "The voters to which this server has no working election connection.",
    zoetrope_election_constrained:
      "1 if only this server reaches a quorum, but lacks transactions to lead.",
    zoetrope_chart_state: "Always 1. The labels name the present state of a statechart.",
    chart_steps:
      "Steps of the statechart interpreter. Requests need none, so load hardly changes this.",
  },

  Disk: {
    fsynctime: "The time to write and sync a group of transactions, in ms.",
    sync_processor_queue_flush_time_ms: "The same as `fsynctime`, with more quantiles.",
    sync_processor_batch_size: "The number of transactions in each write of the log.",
    sync_processor_request_queued: "Transactions that were written to the log.",
    snapshottime: "The time to write a snapshot, in ms.",
    snapshot_error_count: "Snapshots that failed.",
    dbinittime: "The time to load the snapshot and replay the log, in ms.",
    startup_txns_loaded: "The number of transactions that were replayed from the log.",
    zoetrope_disk_full: "1 if the disk is full, so that writes wait.",
    zoetrope_disk_stalled: "1 if the disk is full, or if a write has stalled for about a tick.",
    zoetrope_damaged:
      "1 while this server's files are corrupt, and it waits for the data of a leader.",
    zoetrope_repairs:
      "How often this server has set its corrupt files aside, to get its leader's data.",
    zoetrope_scrub_rounds: "How often the server has read all its files, and found them intact.",
    zoetrope_scrub_findings:
      "How often the server has found corruption while it verified its files.",
  },

  "The process": {
    uptime: "The time since the server has started, in ms.",
    process_start_time_seconds: "When the process has started, in seconds since 1970.",
    process_cpu_seconds_total: "The CPU time of the process.",
    process_resident_memory_bytes: "All memory of the process that is in RAM.",
    process_open_fds: "The open files and sockets; -1 on a system without /proc.",
    open_file_descriptor_count: "The same as `process_open_fds`.",
    max_file_descriptor_count: "The limit on open files and sockets; -1 if it is unknown.",
    jvm_memory_bytes_used:
      "The memory in V8's heap, and in buffers (`nonheap`). The tree is in buffers.",
    jvm_memory_bytes_max:
      "The limit of V8's heap, or of its old generation if an option sets that.",
    jvm_memory_pool_bytes_used: "The memory in each space of V8's heap.",
    jvm_gc_collection_seconds:
      "The time of garbage collections since the first scrape. It has no quantiles.",
    jvm_threads_current: "The threads of the process; -1 on a system without /proc.",
    nodejs_eventloop_lag_p50_seconds: "The median delay of the event loop since the last scrape.",
    nodejs_eventloop_lag_p99_seconds:
      "The 99th percentile of the event loop's delay since the last scrape.",
    nodejs_eventloop_lag_max_seconds: "The longest delay of the event loop since the last scrape.",
    nodejs_eventloop_utilization:
      "The share of time since the last scrape in which the event loop was busy.",
  },
};
