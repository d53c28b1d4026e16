import { createMachine } from "xstate";

export default createMachine({
  "id": "peer",
  "initial": "recovering",
  "on": {
    "STORAGE_FAILED": [
      {
        "target": "#peer.failed"
      }
    ],
    "MEMBERSHIP_CHANGED": [
      {}
    ]
  },
  "states": {
    "recovering": {
      "id": "peer.recovering",
      "description": "Loading the newest snapshot and replaying the log.",
      "entry": [
        "storage.recover"
      ],
      "on": {
        "RECOVERED": [
          {
            "target": "#peer.standalone",
            "guard": "standalone"
          },
          {
            "target": "#peer.looking"
          }
        ],
        "LEADER_LOST": [
          {}
        ],
        "LEARNER_LEFT": [
          {}
        ]
      }
    },
    "repairing": {
      "id": "peer.repairing",
      "description": "The damaged files are set aside. The server then joins without a vote, and gets the leader's tree.",
      "entry": [
        "storage.repair"
      ],
      "on": {
        "RECOVERED": [
          {
            "target": "#peer.looking"
          }
        ],
        "LEADER_LOST": [
          {}
        ]
      }
    },
    "standalone": {
      "id": "peer.standalone",
      "description": "The only server: a txn is committed as soon as it is in its log.",
      "entry": [
        "standalone.open"
      ],
      "exit": [
        "standalone.close"
      ],
      "on": {
        "LOG_APPENDED": [
          {
            "actions": [
              "standalone.appended"
            ]
          }
        ]
      }
    },
    "looking": {
      "id": "peer.looking",
      "description": "LOOKING: fast leader election is running (see the election chart).",
      "initial": "voting",
      "entry": [
        "election.start"
      ],
      "exit": [
        "uncommitted.apply"
      ],
      "on": {
        "ELECTED": [
          {
            "target": "#peer.repairing",
            "guard": "damaged"
          },
          {
            "target": "#peer.leading",
            "guard": "electedSelf"
          },
          {
            "target": "#peer.observing",
            "guard": "observer"
          },
          {
            "target": "#peer.following"
          }
        ],
        "LEADER_LOST": [
          {}
        ],
        "LEARNER_LEFT": [
          {}
        ]
      },
      "states": {
        "voting": {
          "id": "peer.looking.voting",
          "description": "The servers exchange votes; no client is served.",
          "on": {
            "LEADER_MISSED": [
              {
                "target": "#peer.looking.readOnly"
              }
            ]
          }
        },
        "readOnly": {
          "id": "peer.looking.readOnly",
          "description": "There is still no leader. Clients that allow read-only mode can read the last committed state (readonlymode.enabled).",
          "entry": [
            "readOnly.open"
          ],
          "exit": [
            "readOnly.close"
          ]
        }
      }
    },
    "leading": {
      "id": "peer.leading",
      "description": "This server won the election and establishes a new epoch.",
      "initial": "discovery",
      "entry": [
        "learners.listen"
      ],
      "exit": [
        "learners.close"
      ],
      "on": {
        "QUORUM_LOST": [
          {
            "target": "#peer.settling"
          }
        ],
        "LISTEN_FAILED": [
          {
            "target": "#peer.settling"
          }
        ],
        "LEARNER_LEFT": [
          {}
        ],
        "LEARNER_JOINED": [
          {}
        ],
        "EPOCH_ACKED": [
          {}
        ],
        "NEWLEADER_ACKED": [
          {}
        ],
        "LEARNER_CAUGHT_UP": [
          {}
        ],
        "LOG_APPENDED": [
          {}
        ]
      },
      "states": {
        "discovery": {
          "id": "peer.leading.discovery",
          "description": "Zab phase 1: ask a quorum for its accepted epochs, then propose a larger one to it.",
          "initial": "awaitingFollowers",
          "after": {
            "initLimit": [
              {
                "target": "#peer.settling"
              }
            ]
          },
          "states": {
            "awaitingFollowers": {
              "id": "peer.leading.discovery.awaitingFollowers",
              "description": "Waiting until a quorum has sent its accepted epochs. The new epoch is larger than all of them.",
              "on": {
                "LEARNER_JOINED": [
                  {}
                ]
              },
              "always": [
                {
                  "target": "#peer.failed",
                  "guard": "epochsExhausted"
                },
                {
                  "target": "#peer.leading.discovery.awaitingEpochAcks",
                  "guard": "quorumJoined"
                }
              ]
            },
            "awaitingEpochAcks": {
              "id": "peer.leading.discovery.awaitingEpochAcks",
              "description": "Waiting until a quorum, with this server, has stored the epoch and sent its last zxids. None may have a more recent history.",
              "entry": [
                "acceptedEpoch.write",
                "learners.announceEpoch"
              ],
              "on": {
                "EPOCH_ACKED": [
                  {
                    "target": "#peer.settling",
                    "guard": "moreRecent"
                  },
                  {
                    "guard": "countsForEpoch"
                  },
                  {}
                ],
                "ACCEPTED_EPOCH_WRITTEN": [
                  {
                    "guard": "wantedAccepted"
                  }
                ]
              },
              "always": [
                {
                  "target": "#peer.leading.synchronization",
                  "guard": "quorumAcceptedEpoch"
                }
              ]
            }
          }
        },
        "synchronization": {
          "id": "peer.leading.synchronization",
          "description": "Zab phase 2: waiting until a quorum, with this server, has stored the epoch and its initial history, which is the leader's.",
          "entry": [
            "currentEpoch.write",
            "learners.synchronize"
          ],
          "on": {
            "CURRENT_EPOCH_WRITTEN": [
              {
                "guard": "wantedCurrent"
              }
            ],
            "NEWLEADER_ACKED": [
              {}
            ],
            "LEARNER_PING": [
              {}
            ]
          },
          "after": {
            "initLimit": [
              {
                "target": "#peer.settling"
              }
            ]
          },
          "always": [
            {
              "target": "#peer.leading.broadcast",
              "guard": "quorumSynced"
            }
          ]
        },
        "broadcast": {
          "id": "peer.leading.broadcast",
          "description": "Zab phase 3: the leader is established. It orders writes and commits them once a quorum has logged them.",
          "entry": [
            "broadcast.open"
          ],
          "exit": [
            "broadcast.close"
          ],
          "on": {
            "TREE_DIFFERS": [
              {
                "target": "#peer.settling",
                "actions": [
                  "storage.distrust"
                ]
              }
            ],
            "EPOCH_OVERTAKEN": [
              {
                "target": "#peer.settling",
                "actions": [
                  "acceptedEpoch.write"
                ]
              }
            ],
            "COUNTER_EXHAUSTED": [
              {
                "target": "#peer.settling"
              }
            ],
            "LEADERSHIP_TRANSFERRED": [
              {
                "target": "#peer.settling"
              }
            ],
            "ACK": [
              {
                "actions": [
                  "leader.ack"
                ]
              }
            ],
            "REQUEST": [
              {
                "actions": [
                  "leader.request"
                ]
              }
            ],
            "LEARNER_PING": [
              {
                "actions": [
                  "leader.ping"
                ]
              }
            ],
            "LEARNER_REVALIDATE": [
              {
                "actions": [
                  "leader.revalidate"
                ]
              }
            ],
            "LEARNER_CAUGHT_UP": [
              {
                "actions": [
                  "leader.caughtUp"
                ]
              }
            ],
            "LOG_APPENDED": [
              {
                "actions": [
                  "leader.appended"
                ]
              }
            ]
          }
        }
      }
    },
    "following": {
      "id": "peer.following",
      "description": "This server follows the elected leader.",
      "initial": "discovery",
      "exit": [
        "leader.disconnect"
      ],
      "on": {
        "LEADER_LOST": [
          {
            "target": "#peer.settling"
          }
        ],
        "LOG_APPENDED": [
          {}
        ],
        "ACCEPTED_EPOCH_WRITTEN": [
          {}
        ],
        "CURRENT_EPOCH_WRITTEN": [
          {}
        ]
      },
      "states": {
        "discovery": {
          "id": "peer.following.discovery",
          "description": "Zab phase 1: agree with the leader on a new epoch, larger than any accepted before.",
          "initial": "connecting",
          "states": {
            "connecting": {
              "id": "peer.following.discovery.connecting",
              "description": "Connecting to the leader's quorum port. The leader may not listen yet.",
              "entry": [
                "leader.connect"
              ],
              "on": {
                "LEADER_CONNECTED": [
                  {
                    "target": "#peer.following.discovery.awaitingLeaderInfo",
                    "actions": [
                      "packet.send FOLLOWERINFO"
                    ]
                  }
                ],
                "LEADER_CONNECT_FAILED": [
                  {
                    "target": "#peer.following.discovery.retrying",
                    "guard": "mayReconnect"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ]
              }
            },
            "retrying": {
              "id": "peer.following.discovery.retrying",
              "description": "A short delay before the next attempt.",
              "after": {
                "connectRetry": [
                  {
                    "target": "#peer.following.discovery.connecting"
                  }
                ]
              }
            },
            "awaitingLeaderInfo": {
              "id": "peer.following.discovery.awaitingLeaderInfo",
              "description": "The leader waits for a quorum before it sends the new epoch.",
              "on": {
                "LEADERINFO": [
                  {
                    "target": "#peer.following.discovery.persistingAcceptedEpoch",
                    "guard": "newerEpoch"
                  },
                  {
                    "target": "#peer.following.synchronization",
                    "guard": "sameEpoch",
                    "actions": [
                      "packet.send ACKEPOCH"
                    ]
                  },
                  {
                    "target": "#peer.settling"
                  }
                ]
              }
            },
            "persistingAcceptedEpoch": {
              "id": "peer.following.discovery.persistingAcceptedEpoch",
              "description": "The accepted epoch must be on disk before it is acknowledged. From then on, leaders of smaller epochs are rejected.",
              "entry": [
                "acceptedEpoch.write"
              ],
              "on": {
                "ACCEPTED_EPOCH_WRITTEN": [
                  {
                    "target": "#peer.following.synchronization",
                    "guard": "wantedAccepted",
                    "actions": [
                      "packet.send ACKEPOCH"
                    ]
                  }
                ]
              }
            }
          }
        },
        "synchronization": {
          "id": "peer.following.synchronization",
          "description": "Zab phase 2: store the leader's committed history before acknowledging it.",
          "initial": "awaitingPlan",
          "on": {
            "PING": [
              {}
            ]
          },
          "states": {
            "awaitingPlan": {
              "id": "peer.following.synchronization.awaitingPlan",
              "description": "The leader compares the histories and announces how it will synchronize this server.",
              "on": {
                "DIFF": [
                  {
                    "target": "#peer.following.synchronization.receivingHistory",
                    "actions": [
                      "history.open"
                    ]
                  }
                ],
                "TRUNC": [
                  {
                    "target": "#peer.following.synchronization.truncating"
                  }
                ],
                "SNAP": [
                  {
                    "target": "#peer.following.synchronization.receivingSnapshot"
                  }
                ]
              }
            },
            "truncating": {
              "id": "peer.following.synchronization.truncating",
              "description": "Removing txns that the leader does not have. The tree is loaded again from the remaining txns.",
              "entry": [
                "log.truncate",
                "history.open"
              ],
              "on": {
                "LOG_TRUNCATED": [
                  {
                    "target": "#peer.following.synchronization.receivingHistory"
                  }
                ],
                "NEWLEADER": [
                  {
                    "target": "#peer.following.synchronization.truncatingThenLogging",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "truncatingThenLogging": {
              "id": "peer.following.synchronization.truncatingThenLogging",
              "description": "The whole history has arrived before the truncation is complete. It is logged afterwards.",
              "on": {
                "LOG_TRUNCATED": [
                  {
                    "target": "#peer.following.synchronization.loggingHistory"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "receivingSnapshot": {
              "id": "peer.following.synchronization.receivingSnapshot",
              "description": "The leader sends its whole tree. From the first byte on, the tree in memory is incomplete.",
              "entry": [
                "snapshot.receive"
              ],
              "on": {
                "SNAPSHOT_RECEIVED": [
                  {
                    "target": "#peer.following.synchronization.persistingSnapshot"
                  }
                ]
              }
            },
            "persistingSnapshot": {
              "id": "peer.following.synchronization.persistingSnapshot",
              "description": "The received tree must be on disk before later txns are logged (ZOOKEEPER-3642).",
              "entry": [
                "history.open",
                "snapshot.take"
              ],
              "on": {
                "SNAPSHOT_TAKEN": [
                  {
                    "target": "#peer.following.synchronization.receivingHistory"
                  }
                ],
                "NEWLEADER": [
                  {
                    "target": "#peer.following.synchronization.persistingSnapshotThenLogging",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "persistingSnapshotThenLogging": {
              "id": "peer.following.synchronization.persistingSnapshotThenLogging",
              "description": "The whole history has arrived before the snapshot is on disk. It is logged afterwards.",
              "on": {
                "SNAPSHOT_TAKEN": [
                  {
                    "target": "#peer.following.synchronization.loggingHistory"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "receivingHistory": {
              "id": "peer.following.synchronization.receivingHistory",
              "description": "Missing committed txns are buffered until the leader has sent all of them.",
              "on": {
                "NEWLEADER": [
                  {
                    "target": "#peer.following.synchronization.loggingHistory",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "loggingHistory": {
              "id": "peer.following.synchronization.loggingHistory",
              "description": "Committed txns are logged, synced and applied to the tree. Uncommitted ones wait (ZOOKEEPER-4394).",
              "entry": [
                "history.log"
              ],
              "on": {
                "HISTORY_LOGGED": [
                  {
                    "target": "#peer.following.synchronization.persistingCurrentEpoch"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "LOG_APPENDED": [
                  {
                    "actions": [
                      "history.appended"
                    ]
                  }
                ]
              }
            },
            "persistingCurrentEpoch": {
              "id": "peer.following.synchronization.persistingCurrentEpoch",
              "description": "With this epoch on disk, the server may win an election, so its history had to be stored first.",
              "entry": [
                "currentEpoch.write"
              ],
              "on": {
                "CURRENT_EPOCH_WRITTEN": [
                  {
                    "target": "#peer.following.synchronization.awaitingUpToDate",
                    "guard": "wantedCurrent",
                    "actions": [
                      "packet.send ACK"
                    ]
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            },
            "awaitingUpToDate": {
              "id": "peer.following.synchronization.awaitingUpToDate",
              "description": "The history is acknowledged and the leader waits for a quorum. Proposals are buffered, not logged.",
              "on": {
                "UPTODATE": [
                  {
                    "target": "#peer.following.broadcast",
                    "actions": [
                      "packet.send ACK"
                    ]
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ]
              }
            }
          }
        },
        "broadcast": {
          "id": "peer.following.broadcast",
          "description": "Zab phase 3: clients are served. Proposals are logged and acknowledged, commits are applied in order.",
          "entry": [
            "learner.open"
          ],
          "exit": [
            "learner.close"
          ],
          "on": {
            "TREE_DIFFERS": [
              {
                "target": "#peer.settling",
                "actions": [
                  "storage.distrust"
                ]
              }
            ],
            "PROPOSAL": [
              {
                "actions": [
                  "learner.proposal"
                ]
              }
            ],
            "COMMIT": [
              {
                "actions": [
                  "learner.commit"
                ]
              }
            ],
            "LOG_APPENDED": [
              {
                "actions": [
                  "learner.appended"
                ]
              }
            ],
            "PING": [
              {
                "actions": [
                  "learner.ping"
                ]
              }
            ],
            "SYNC": [
              {
                "actions": [
                  "learner.sync"
                ]
              }
            ],
            "REVALIDATE": [
              {
                "actions": [
                  "learner.revalidate"
                ]
              }
            ]
          }
        }
      }
    },
    "observing": {
      "id": "peer.observing",
      "description": "This server has no vote. It serves reads and forwards writes.",
      "initial": "discovery",
      "exit": [
        "leader.disconnect"
      ],
      "on": {
        "LEADER_LOST": [
          {
            "target": "#peer.settling"
          }
        ],
        "LOG_APPENDED": [
          {}
        ],
        "ACCEPTED_EPOCH_WRITTEN": [
          {}
        ],
        "CURRENT_EPOCH_WRITTEN": [
          {}
        ]
      },
      "states": {
        "discovery": {
          "id": "peer.observing.discovery",
          "description": "Zab phase 1: agree with the leader on a new epoch, larger than any accepted before.",
          "initial": "connecting",
          "states": {
            "connecting": {
              "id": "peer.observing.discovery.connecting",
              "description": "Connecting to the leader's quorum port. The leader may not listen yet.",
              "entry": [
                "leader.connect"
              ],
              "on": {
                "LEADER_CONNECTED": [
                  {
                    "target": "#peer.observing.discovery.awaitingLeaderInfo",
                    "actions": [
                      "packet.send OBSERVERINFO"
                    ]
                  }
                ],
                "LEADER_CONNECT_FAILED": [
                  {
                    "target": "#peer.observing.discovery.retrying",
                    "guard": "mayReconnect"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ]
              }
            },
            "retrying": {
              "id": "peer.observing.discovery.retrying",
              "description": "A short delay before the next attempt.",
              "after": {
                "connectRetry": [
                  {
                    "target": "#peer.observing.discovery.connecting"
                  }
                ]
              }
            },
            "awaitingLeaderInfo": {
              "id": "peer.observing.discovery.awaitingLeaderInfo",
              "description": "The leader waits for a quorum before it sends the new epoch.",
              "on": {
                "LEADERINFO": [
                  {
                    "target": "#peer.observing.discovery.persistingAcceptedEpoch",
                    "guard": "newerEpoch"
                  },
                  {
                    "target": "#peer.observing.synchronization",
                    "guard": "sameEpoch",
                    "actions": [
                      "packet.send ACKEPOCH"
                    ]
                  },
                  {
                    "target": "#peer.settling"
                  }
                ]
              }
            },
            "persistingAcceptedEpoch": {
              "id": "peer.observing.discovery.persistingAcceptedEpoch",
              "description": "The accepted epoch must be on disk before it is acknowledged. From then on, leaders of smaller epochs are rejected.",
              "entry": [
                "acceptedEpoch.write"
              ],
              "on": {
                "ACCEPTED_EPOCH_WRITTEN": [
                  {
                    "target": "#peer.observing.synchronization",
                    "guard": "wantedAccepted",
                    "actions": [
                      "packet.send ACKEPOCH"
                    ]
                  }
                ]
              }
            }
          }
        },
        "synchronization": {
          "id": "peer.observing.synchronization",
          "description": "Zab phase 2: store the leader's committed history before acknowledging it.",
          "initial": "awaitingPlan",
          "on": {
            "PING": [
              {}
            ]
          },
          "states": {
            "awaitingPlan": {
              "id": "peer.observing.synchronization.awaitingPlan",
              "description": "The leader compares the histories and announces how it will synchronize this server.",
              "on": {
                "DIFF": [
                  {
                    "target": "#peer.observing.synchronization.receivingHistory",
                    "actions": [
                      "history.open"
                    ]
                  }
                ],
                "TRUNC": [
                  {
                    "target": "#peer.observing.synchronization.truncating"
                  }
                ],
                "SNAP": [
                  {
                    "target": "#peer.observing.synchronization.receivingSnapshot"
                  }
                ]
              }
            },
            "truncating": {
              "id": "peer.observing.synchronization.truncating",
              "description": "Removing txns that the leader does not have. The tree is loaded again from the remaining txns.",
              "entry": [
                "log.truncate",
                "history.open"
              ],
              "on": {
                "LOG_TRUNCATED": [
                  {
                    "target": "#peer.observing.synchronization.receivingHistory"
                  }
                ],
                "NEWLEADER": [
                  {
                    "target": "#peer.observing.synchronization.truncatingThenLogging",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "truncatingThenLogging": {
              "id": "peer.observing.synchronization.truncatingThenLogging",
              "description": "The whole history has arrived before the truncation is complete. It is logged afterwards.",
              "on": {
                "LOG_TRUNCATED": [
                  {
                    "target": "#peer.observing.synchronization.loggingHistory"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "receivingSnapshot": {
              "id": "peer.observing.synchronization.receivingSnapshot",
              "description": "The leader sends its whole tree. From the first byte on, the tree in memory is incomplete.",
              "entry": [
                "snapshot.receive"
              ],
              "on": {
                "SNAPSHOT_RECEIVED": [
                  {
                    "target": "#peer.observing.synchronization.persistingSnapshot"
                  }
                ]
              }
            },
            "persistingSnapshot": {
              "id": "peer.observing.synchronization.persistingSnapshot",
              "description": "The received tree must be on disk before later txns are logged (ZOOKEEPER-3642).",
              "entry": [
                "history.open",
                "snapshot.take"
              ],
              "on": {
                "SNAPSHOT_TAKEN": [
                  {
                    "target": "#peer.observing.synchronization.receivingHistory"
                  }
                ],
                "NEWLEADER": [
                  {
                    "target": "#peer.observing.synchronization.persistingSnapshotThenLogging",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "persistingSnapshotThenLogging": {
              "id": "peer.observing.synchronization.persistingSnapshotThenLogging",
              "description": "The whole history has arrived before the snapshot is on disk. It is logged afterwards.",
              "on": {
                "SNAPSHOT_TAKEN": [
                  {
                    "target": "#peer.observing.synchronization.loggingHistory"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "receivingHistory": {
              "id": "peer.observing.synchronization.receivingHistory",
              "description": "Missing committed txns are buffered until the leader has sent all of them.",
              "on": {
                "NEWLEADER": [
                  {
                    "target": "#peer.observing.synchronization.loggingHistory",
                    "guard": "wantedEpoch"
                  },
                  {
                    "target": "#peer.settling"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "loggingHistory": {
              "id": "peer.observing.synchronization.loggingHistory",
              "description": "Committed txns are logged, synced and applied to the tree. Uncommitted ones wait (ZOOKEEPER-4394).",
              "entry": [
                "history.log"
              ],
              "on": {
                "HISTORY_LOGGED": [
                  {
                    "target": "#peer.observing.synchronization.persistingCurrentEpoch"
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ],
                "LOG_APPENDED": [
                  {
                    "actions": [
                      "history.appended"
                    ]
                  }
                ]
              }
            },
            "persistingCurrentEpoch": {
              "id": "peer.observing.synchronization.persistingCurrentEpoch",
              "description": "With this epoch on disk, the server may win an election, so its history had to be stored first.",
              "entry": [
                "currentEpoch.write"
              ],
              "on": {
                "CURRENT_EPOCH_WRITTEN": [
                  {
                    "target": "#peer.observing.synchronization.awaitingUpToDate",
                    "guard": "wantedCurrent",
                    "actions": [
                      "packet.send ACK"
                    ]
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            },
            "awaitingUpToDate": {
              "id": "peer.observing.synchronization.awaitingUpToDate",
              "description": "The history is acknowledged and the leader waits for a quorum. Proposals are buffered, not logged.",
              "on": {
                "UPTODATE": [
                  {
                    "target": "#peer.observing.broadcast",
                    "actions": [
                      "packet.send ACK"
                    ]
                  }
                ],
                "PROPOSAL": [
                  {
                    "actions": [
                      "history.proposal"
                    ]
                  }
                ],
                "COMMIT": [
                  {
                    "actions": [
                      "history.commit"
                    ]
                  }
                ],
                "INFORM": [
                  {
                    "actions": [
                      "history.inform"
                    ]
                  }
                ]
              }
            }
          }
        },
        "broadcast": {
          "id": "peer.observing.broadcast",
          "description": "Zab phase 3: clients are served. Proposals are logged and acknowledged, commits are applied in order.",
          "entry": [
            "learner.open"
          ],
          "exit": [
            "learner.close"
          ],
          "on": {
            "TREE_DIFFERS": [
              {
                "target": "#peer.settling",
                "actions": [
                  "storage.distrust"
                ]
              }
            ],
            "INFORM": [
              {
                "actions": [
                  "learner.inform"
                ]
              }
            ],
            "LOG_APPENDED": [
              {
                "actions": [
                  "learner.appended"
                ]
              }
            ],
            "PING": [
              {
                "actions": [
                  "learner.ping"
                ]
              }
            ],
            "SYNC": [
              {
                "actions": [
                  "learner.sync"
                ]
              }
            ],
            "REVALIDATE": [
              {
                "actions": [
                  "learner.revalidate"
                ]
              }
            ]
          }
        }
      }
    },
    "settling": {
      "id": "peer.settling",
      "description": "The role has ended. Waiting until all disk writes are complete.",
      "entry": [
        "role.settle"
      ],
      "on": {
        "SETTLED": [
          {
            "target": "#peer.recovering",
            "guard": "treeInDoubt"
          },
          {
            "target": "#peer.looking"
          }
        ],
        "ACCEPTED_EPOCH_WRITTEN": [
          {}
        ],
        "CURRENT_EPOCH_WRITTEN": [
          {}
        ],
        "LOG_TRUNCATED": [
          {}
        ],
        "LOG_APPENDED": [
          {}
        ],
        "SNAPSHOT_TAKEN": [
          {}
        ],
        "SNAPSHOT_RECEIVED": [
          {}
        ],
        "LEADER_LOST": [
          {}
        ],
        "LEARNER_LEFT": [
          {}
        ],
        "QUORUM_LOST": [
          {}
        ]
      }
    },
    "failed": {
      "id": "peer.failed",
      "description": "Storage has failed or all epochs are used up. The server exits, and an operator must restart it.",
      "type": "final",
      "entry": [
        "server.exit"
      ]
    }
  }
});
