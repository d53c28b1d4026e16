import { createMachine } from "xstate";

export default createMachine({
  "id": "observed-server",
  "initial": "detached",
  "on": {
    "MASTER_CONNECTED": [
      {}
    ],
    "MASTER_ACCEPTED": [
      {}
    ],
    "OBSERVING": [
      {}
    ],
    "MASTER_LOST": [
      {}
    ]
  },
  "states": {
    "detached": {
      "id": "observed-server.detached",
      "description": "The observer has no master, and has not tried one since it lost the last.",
      "initial": "ready",
      "on": {
        "CHOSEN": [
          {
            "target": "#observed-server.seeking"
          }
        ]
      },
      "states": {
        "ready": {
          "id": "observed-server.detached.ready",
          "description": "An election finds the leader.",
          "on": {
            "LEADERLESS": [
              {
                "target": "#observed-server.detached.delaying",
                "guard": "delayed"
              },
              {
                "actions": [
                  "election.look"
                ]
              }
            ]
          }
        },
        "delaying": {
          "id": "observed-server.detached.delaying",
          "description": "The election waits for a random time, so that many observers do not burden the voters all at once.",
          "after": {
            "lookDelay": [
              {
                "target": "#observed-server.detached.ready",
                "actions": [
                  "election.look"
                ]
              }
            ]
          }
        }
      }
    },
    "seeking": {
      "id": "observed-server.seeking",
      "description": "The followers are tried in turn, and the leader if there are none or all refuse for too long.",
      "initial": "ready",
      "on": {
        "CHOSEN": [
          {
            "target": "#observed-server.seeking.ready"
          }
        ]
      },
      "after": {
        "patience": [
          {}
        ]
      },
      "states": {
        "ready": {
          "id": "observed-server.seeking.ready",
          "description": "A connection is being opened, or an election follows one that failed.",
          "on": {
            "LEADERLESS": [
              {
                "target": "#observed-server.seeking.delaying",
                "guard": "delayed"
              },
              {
                "actions": [
                  "election.look"
                ]
              }
            ],
            "MASTER_CONNECTED": [
              {
                "target": "#observed-server.atLeader",
                "guard": "isLeader"
              },
              {
                "target": "#observed-server.seeking.awaitingAnswer"
              }
            ]
          }
        },
        "delaying": {
          "id": "observed-server.seeking.delaying",
          "description": "The election waits for a random time, so that many observers do not burden the voters all at once.",
          "after": {
            "lookDelay": [
              {
                "target": "#observed-server.seeking.ready",
                "actions": [
                  "election.look"
                ]
              }
            ]
          }
        },
        "awaitingAnswer": {
          "id": "observed-server.seeking.awaitingAnswer",
          "description": "The follower's port has accepted the connection, but another program may be using it.",
          "on": {
            "MASTER_ACCEPTED": [
              {
                "target": "#observed-server.atFollower"
              }
            ],
            "MASTER_LOST": [
              {
                "target": "#observed-server.seeking.ready"
              }
            ]
          },
          "after": {
            "answerLimit": [
              {
                "target": "#observed-server.seeking.ready",
                "actions": [
                  "follower.avoid",
                  "master.leave"
                ]
              }
            ]
          }
        }
      }
    },
    "atFollower": {
      "id": "observed-server.atFollower",
      "description": "The observer learns from a follower.",
      "entry": [
        "follower.trust"
      ],
      "on": {
        "MASTER_LOST": [
          {
            "target": "#observed-server.detached"
          }
        ]
      }
    },
    "atLeader": {
      "id": "observed-server.atLeader",
      "description": "The observer learns from the leader.",
      "initial": "attached",
      "on": {
        "MASTER_LOST": [
          {
            "target": "#observed-server.detached"
          }
        ]
      },
      "states": {
        "attached": {
          "id": "observed-server.atLeader.attached",
          "description": "The leader may wait for a quorum. Without observerMasterPort, the observer stays here.",
          "on": {
            "OBSERVING": [
              {
                "target": "#observed-server.atLeader.resting",
                "guard": "usesFollowers"
              }
            ],
            "MASTER_ACCEPTED": [
              {}
            ]
          }
        },
        "resting": {
          "id": "observed-server.atLeader.resting",
          "description": "The observer serves, and will ask a follower.",
          "after": {
            "searchInterval": [
              {
                "target": "#observed-server.atLeader.asking"
              }
            ]
          }
        },
        "asking": {
          "id": "observed-server.atLeader.asking",
          "description": "A second connection asks a follower whether it accepts observers.",
          "initial": "connecting",
          "entry": [
            "inquiry.open"
          ],
          "exit": [
            "inquiry.close"
          ],
          "states": {
            "connecting": {
              "id": "observed-server.atLeader.asking.connecting",
              "description": "A refused connection is normal while the follower is down.",
              "on": {
                "INQUIRY_CONNECTED": [
                  {
                    "target": "#observed-server.atLeader.asking.introduced"
                  }
                ],
                "INQUIRY_CLOSED": [
                  {
                    "target": "#observed-server.atLeader.resting"
                  }
                ]
              },
              "after": {
                "answerLimit": [
                  {
                    "target": "#observed-server.atLeader.resting"
                  }
                ]
              }
            },
            "introduced": {
              "id": "observed-server.atLeader.asking.introduced",
              "description": "Only LEADERINFO shows that a follower, and not another program, uses the port.",
              "entry": [
                "inquiry.introduce"
              ],
              "on": {
                "INQUIRY_ACCEPTED": [
                  {
                    "target": "#observed-server.atLeader.draining"
                  }
                ],
                "INQUIRY_REFUSED": [
                  {
                    "target": "#observed-server.atLeader.resting",
                    "actions": [
                      "follower.avoid"
                    ]
                  }
                ],
                "INQUIRY_CLOSED": [
                  {
                    "target": "#observed-server.atLeader.resting",
                    "actions": [
                      "follower.avoid"
                    ]
                  }
                ]
              },
              "after": {
                "answerLimit": [
                  {
                    "target": "#observed-server.atLeader.resting",
                    "actions": [
                      "follower.avoid"
                    ]
                  }
                ]
              }
            }
          }
        },
        "draining": {
          "id": "observed-server.atLeader.draining",
          "description": "New writes wait. The leader continues, so a write that it has not answered cannot be sent again.",
          "entry": [
            "clients.pause"
          ],
          "on": {
            "CLIENTS_ANSWERED": [
              {
                "target": "#observed-server.changing"
              }
            ],
            "TURN_ENDED": [
              {
                "actions": [
                  "clients.check"
                ]
              }
            ]
          },
          "after": {
            "syncLimit": [
              {
                "target": "#observed-server.changing"
              }
            ]
          }
        }
      }
    },
    "changing": {
      "id": "observed-server.changing",
      "description": "The observer leaves the leader for the follower that has answered, without any delay.",
      "entry": [
        "master.leave"
      ],
      "on": {
        "CHOSEN": [
          {
            "target": "#observed-server.seeking"
          }
        ],
        "LEADERLESS": [
          {
            "actions": [
              "election.look"
            ]
          }
        ]
      }
    }
  }
});
