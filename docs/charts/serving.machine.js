import { createMachine } from "xstate";

export default createMachine({
  "id": "serving",
  "initial": "closed",
  "on": {
    "ROLE_ENDED": [
      {
        "target": "#serving.closed",
        "actions": [
          "role.forget",
          "clients.drop"
        ]
      }
    ],
    "ROLE_STARTED": [
      {
        "target": "#serving.readOnly",
        "guard": "readOnly",
        "actions": [
          "requests.open"
        ]
      },
      {
        "target": "#serving.serving",
        "guard": "leadsWithoutClients",
        "actions": [
          "clients.drop",
          "requests.open"
        ]
      },
      {
        "target": "#serving.serving",
        "guard": "missedEpoch",
        "actions": [
          "sessions.drop",
          "requests.open"
        ]
      },
      {
        "target": "#serving.serving",
        "actions": [
          "requests.open"
        ]
      }
    ]
  },
  "states": {
    "closed": {
      "id": "serving.closed",
      "description": "No client gets a session.",
      "on": {
        "TXN_APPLIED": [
          {
            "actions": [
              "clients.committed"
            ]
          }
        ],
        "LEADER_LOST": [
          {}
        ]
      }
    },
    "readOnly": {
      "id": "serving.readOnly",
      "description": "There is no leader. Clients that allow it read what is committed, and cannot write."
    },
    "serving": {
      "id": "serving.serving",
      "description": "Clients read this server's tree, and see only what is committed.",
      "initial": "open",
      "on": {
        "LEADER_LOST": [
          {
            "target": "#serving.leaderless"
          }
        ],
        "TXN_APPLIED": [
          {
            "actions": [
              "clients.committed"
            ]
          }
        ]
      },
      "states": {
        "open": {
          "id": "serving.serving.open",
          "description": "Writes go to the leader.",
          "on": {
            "ROLE_ENDING": [
              {
                "target": "#serving.serving.paused"
              }
            ]
          }
        },
        "paused": {
          "id": "serving.serving.paused",
          "description": "New writes wait for the next role.",
          "initial": "waiting",
          "entry": [
            "requests.pause"
          ],
          "states": {
            "waiting": {
              "id": "serving.serving.paused.waiting",
              "description": "New clients wait for the next role.",
              "after": {
                "newcomersWait": [
                  {
                    "target": "#serving.serving.paused.refused"
                  }
                ]
              }
            },
            "refused": {
              "id": "serving.serving.paused.refused",
              "description": "New clients are disconnected, and try other servers.",
              "entry": [
                "newcomers.drop"
              ]
            }
          }
        }
      }
    },
    "leaderless": {
      "id": "serving.leaderless",
      "description": "Sessions stay connected and read. Their writes wait for the next leader.",
      "type": "parallel",
      "entry": [
        "role.forget",
        "requests.pause"
      ],
      "after": {
        "keep": [
          {
            "target": "#serving.closed",
            "actions": [
              "clients.drop"
            ]
          }
        ]
      },
      "states": {
        "output": {
          "id": "serving.leaderless.output",
          "description": "Whether replies and events are sent.",
          "initial": "flowing",
          "states": {
            "flowing": {
              "id": "serving.leaderless.output.flowing",
              "description": "The tree has only committed txns.",
              "on": {
                "TXN_APPLIED": [
                  {
                    "target": "#serving.leaderless.output.held"
                  }
                ]
              }
            },
            "held": {
              "id": "serving.leaderless.output.held",
              "description": "The tree catches up with txns that may still be truncated, so clients are sent nothing.",
              "on": {
                "TXN_APPLIED": [
                  {
                    "actions": [
                      "clients.committed"
                    ]
                  }
                ]
              }
            }
          }
        },
        "newcomers": {
          "id": "serving.leaderless.newcomers",
          "description": "What happens to clients without a session.",
          "initial": "waiting",
          "states": {
            "waiting": {
              "id": "serving.leaderless.newcomers.waiting",
              "description": "New clients wait for the next role.",
              "after": {
                "newcomersWait": [
                  {
                    "target": "#serving.leaderless.newcomers.refused"
                  }
                ]
              }
            },
            "refused": {
              "id": "serving.leaderless.newcomers.refused",
              "description": "New clients are disconnected, and try other servers.",
              "entry": [
                "newcomers.drop"
              ]
            }
          }
        }
      }
    }
  }
});
