import { createMachine } from "xstate";

export default createMachine({
  "id": "leadership-transfer",
  "initial": "running",
  "states": {
    "running": {
      "id": "leadership-transfer.running",
      "description": "The process lives.",
      "type": "parallel",
      "states": {
        "transfer": {
          "id": "leadership-transfer.running.transfer",
          "description": "One transfer at a time. Further orders are ignored until it has ended.",
          "initial": "idle",
          "on": {
            "TRANSFER_ORDERED": [
              {}
            ]
          },
          "states": {
            "idle": {
              "id": "leadership-transfer.running.transfer.idle",
              "description": "No transfer is under way.",
              "on": {
                "TRANSFER_ORDERED": [
                  {
                    "target": "#leadership-transfer.running.transfer.paused"
                  },
                  {
                    "guard": "objected",
                    "actions": [
                      "refusal.report"
                    ]
                  }
                ]
              }
            },
            "paused": {
              "id": "leadership-transfer.running.transfer.paused",
              "description": "This server still leads, but new requests wait. If the transfer fails, the epoch continues.",
              "initial": "replicating",
              "entry": [
                "requests.pause"
              ],
              "on": {
                "LEADERSHIP_LOST": [
                  {
                    "target": "#leadership-transfer.running.transfer.idle",
                    "actions": [
                      "refusal.report",
                      "requests.resume"
                    ]
                  }
                ]
              },
              "states": {
                "replicating": {
                  "id": "leadership-transfer.running.transfer.paused.replicating",
                  "description": "The successor gets the longest history.",
                  "initial": "committing",
                  "on": {
                    "SUCCESSOR_LOST": [
                      {
                        "target": "#leadership-transfer.running.transfer.idle",
                        "actions": [
                          "refusal.report",
                          "requests.resume"
                        ]
                      }
                    ]
                  },
                  "after": {
                    "answerLimit": [
                      {
                        "target": "#leadership-transfer.running.transfer.idle",
                        "actions": [
                          "refusal.report",
                          "requests.resume"
                        ]
                      }
                    ]
                  },
                  "states": {
                    "committing": {
                      "id": "leadership-transfer.running.transfer.paused.replicating.committing",
                      "description": "Waiting until everything that was proposed is committed.",
                      "on": {
                        "ALL_COMMITTED": [
                          {
                            "target": "#leadership-transfer.running.transfer.paused.replicating.awaitingAck"
                          }
                        ],
                        "COUNTER_EXHAUSTED": [
                          {
                            "target": "#leadership-transfer.running.transfer.idle",
                            "actions": [
                              "refusal.report",
                              "requests.resume"
                            ]
                          }
                        ]
                      }
                    },
                    "awaitingAck": {
                      "id": "leadership-transfer.running.transfer.paused.replicating.awaitingAck",
                      "description": "One more txn, which changes nothing, was sent to the successor alone.",
                      "entry": [
                        "lastTxn.send"
                      ],
                      "on": {
                        "SUCCESSOR_ACKED": [
                          {
                            "target": "#leadership-transfer.running.transfer.steppedDown",
                            "guard": "successorNeeded"
                          },
                          {
                            "target": "#leadership-transfer.running.transfer.paused.awaitingVote.connected",
                            "guard": "successorConnected"
                          },
                          {
                            "target": "#leadership-transfer.running.transfer.paused.awaitingVote.unconnected"
                          }
                        ]
                      }
                    }
                  }
                },
                "awaitingVote": {
                  "id": "leadership-transfer.running.transfer.paused.awaitingVote",
                  "description": "Only the successor has lost its leader. Its vote shows that it is ready for the election.",
                  "initial": "connected",
                  "entry": [
                    "successor.disconnect"
                  ],
                  "on": {
                    "SUCCESSOR_VOTED": [
                      {
                        "target": "#leadership-transfer.running.transfer.steppedDown"
                      }
                    ]
                  },
                  "after": {
                    "answerLimit": [
                      {
                        "target": "#leadership-transfer.running.transfer.idle",
                        "actions": [
                          "refusal.report",
                          "requests.resume"
                        ]
                      }
                    ]
                  },
                  "states": {
                    "connected": {
                      "id": "leadership-transfer.running.transfer.paused.awaitingVote.connected",
                      "description": "If the successor's election connection ends, the successor has failed.",
                      "on": {
                        "SUCCESSOR_LOST": [
                          {
                            "target": "#leadership-transfer.running.transfer.idle",
                            "actions": [
                              "refusal.report",
                              "requests.resume"
                            ]
                          }
                        ]
                      }
                    },
                    "unconnected": {
                      "id": "leadership-transfer.running.transfer.paused.awaitingVote.unconnected",
                      "description": "The successor has no election connection yet. It opens one to vote."
                    }
                  }
                }
              }
            },
            "steppedDown": {
              "id": "leadership-transfer.running.transfer.steppedDown",
              "description": "This server leads no longer. The requests that waited will be submitted to the next leader.",
              "initial": "settling",
              "entry": [
                "leader.stepDown"
              ],
              "after": {
                "electionLimit": [
                  {
                    "target": "#leadership-transfer.running.transfer.idle"
                  }
                ]
              },
              "states": {
                "settling": {
                  "id": "leadership-transfer.running.transfer.steppedDown.settling",
                  "description": "The successor's vote is kept until this server can count it. An Apache server would repeat it too late.",
                  "exit": [
                    "vote.deliver"
                  ],
                  "on": {
                    "ELECTION_BEGUN": [
                      {
                        "target": "#leadership-transfer.running.transfer.steppedDown.electing"
                      }
                    ]
                  }
                },
                "electing": {
                  "id": "leadership-transfer.running.transfer.steppedDown.electing",
                  "description": "The ordinary election and synchronization.",
                  "on": {
                    "LEADER_FOUND": [
                      {
                        "target": "#leadership-transfer.running.transfer.idle"
                      }
                    ]
                  }
                }
              }
            }
          }
        },
        "shutdown": {
          "id": "leadership-transfer.running.shutdown",
          "description": "A leader that is stopped lets another server take over first, so that clients of the others do not notice.",
          "initial": "notOrdered",
          "states": {
            "notOrdered": {
              "id": "leadership-transfer.running.shutdown.notOrdered",
              "description": "Nobody has told the server to stop.",
              "on": {
                "STOP": [
                  {
                    "target": "#leadership-transfer.running.shutdown.stopping",
                    "guard": "transferring"
                  },
                  {
                    "target": "#leadership-transfer.stopped"
                  }
                ]
              }
            },
            "stopping": {
              "id": "leadership-transfer.running.shutdown.stopping",
              "description": "The server stops at once if this takes too long, or if it is told to stop again.",
              "initial": "awaitingLeader",
              "on": {
                "STOP": [
                  {
                    "target": "#leadership-transfer.stopped"
                  }
                ],
                "QUORUM_UNREACHABLE": [
                  {
                    "target": "#leadership-transfer.stopped"
                  }
                ]
              },
              "after": {
                "stopLimit": [
                  {
                    "target": "#leadership-transfer.stopped"
                  }
                ]
              },
              "states": {
                "awaitingLeader": {
                  "id": "leadership-transfer.running.shutdown.stopping.awaitingLeader",
                  "description": "This server's clients need a leader for the answers to their requests.",
                  "on": {
                    "LEADER_FOUND": [
                      {
                        "target": "#leadership-transfer.stopped",
                        "guard": "leadsItself"
                      },
                      {
                        "target": "#leadership-transfer.running.shutdown.stopping.disconnecting"
                      }
                    ]
                  }
                },
                "disconnecting": {
                  "id": "leadership-transfer.running.shutdown.stopping.disconnecting",
                  "description": "Each client is disconnected as soon as its requests are answered. It cannot return to this server.",
                  "entry": [
                    "clientPorts.close"
                  ],
                  "on": {
                    "CLIENTS_DISCONNECTED": [
                      {
                        "target": "#leadership-transfer.stopped"
                      }
                    ]
                  }
                }
              }
            }
          }
        }
      }
    },
    "stopped": {
      "id": "leadership-transfer.stopped",
      "description": "The process ends. All acknowledged data is already durable.",
      "type": "final",
      "entry": [
        "server.stop"
      ]
    }
  }
});
