import { createMachine } from "xstate";

export default createMachine({
  "id": "contender",
  "initial": "contending",
  "states": {
    "contending": {
      "id": "contender.contending",
      "description": "The caller waits, across connections and sessions.",
      "initial": "creating",
      "on": {
        "SESSION_ENDED": [
          {
            "target": "#contender.contending.inDoubt"
          }
        ],
        "NODE_DELETED": [
          {
            "target": "#contender.contending.inDoubt"
          }
        ],
        "REFUSED": [
          {
            "target": "#contender.leaving",
            "actions": [
              "caller.refuse"
            ]
          }
        ],
        "RELEASE_REQUESTED": [
          {
            "target": "#contender.leaving"
          }
        ],
        "CLIENT_ENDED": [
          {
            "target": "#contender.released"
          }
        ],
        "DISCONNECTED": [
          {}
        ]
      },
      "states": {
        "creating": {
          "id": "contender.contending.creating",
          "description": "Its node is being created, under a name that only this contender uses.",
          "entry": [
            "node.create"
          ],
          "on": {
            "CREATED": [
              {
                "target": "#contender.contending.waiting"
              }
            ],
            "ANSWER_LOST": [
              {
                "target": "#contender.contending.inDoubt"
              }
            ]
          }
        },
        "inDoubt": {
          "id": "contender.contending.inDoubt",
          "description": "It may have a node that it does not know, or one that it cannot use. It removes them all.",
          "entry": [
            "nodes.remove"
          ],
          "on": {
            "NODES_REMOVED": [
              {
                "target": "#contender.contending.creating"
              }
            ]
          }
        },
        "waiting": {
          "id": "contender.contending.waiting",
          "description": "It watches the last node that blocks it.",
          "entry": [
            "turn.await"
          ],
          "on": {
            "TURN_CAME": [
              {
                "target": "#contender.contending.confirming"
              }
            ]
          }
        },
        "confirming": {
          "id": "contender.contending.confirming",
          "description": "No node blocks it, but that answer may be old. It asks for its first lease.",
          "entry": [
            "lease.confirm"
          ],
          "on": {
            "CONFIRMED": [
              {
                "target": "#contender.held",
                "guard": "isFresh",
                "actions": [
                  "caller.grant"
                ]
              },
              {
                "target": "#contender.contending.inDoubt"
              }
            ]
          }
        }
      }
    },
    "held": {
      "id": "contender.held",
      "description": "No server can expire the session before the lease ends.",
      "initial": "holding",
      "on": {
        "NODE_DELETED": [
          {
            "target": "#contender.leaving",
            "actions": [
              "holder.stop"
            ]
          }
        ],
        "SESSION_ENDED": [
          {
            "target": "#contender.leaving",
            "actions": [
              "holder.stop"
            ]
          }
        ],
        "RELEASE_REQUESTED": [
          {
            "target": "#contender.leaving"
          }
        ],
        "REFUSED": [
          {
            "target": "#contender.lost",
            "actions": [
              "holder.stop"
            ]
          }
        ],
        "CLIENT_ENDED": [
          {
            "target": "#contender.released",
            "actions": [
              "holder.stop"
            ]
          }
        ],
        "CONFIRMED": [
          {
            "target": "#contender.held"
          }
        ]
      },
      "after": {
        "lease": [
          {
            "target": "#contender.lost",
            "actions": [
              "holder.stop"
            ]
          }
        ]
      },
      "states": {
        "holding": {
          "id": "contender.held.holding",
          "description": "It renews the lease every T/5.",
          "on": {
            "DISCONNECTED": [
              {
                "target": "#contender.held.suspended"
              }
            ]
          },
          "after": {
            "renewal": [
              {
                "actions": [
                  "lease.confirm"
                ]
              }
            ]
          }
        },
        "suspended": {
          "id": "contender.held.suspended",
          "description": "There is no connection. It holds on for the rest of its lease, and renews it as soon as it can.",
          "entry": [
            "lease.confirm"
          ],
          "on": {
            "DISCONNECTED": [
              {}
            ]
          }
        }
      }
    },
    "lost": {
      "id": "contender.lost",
      "description": "The holder was told to stop. Its node stays for T/5, so that it has time to do so if the session lives.",
      "entry": [
        "work.stop"
      ],
      "on": {
        "RELEASE_REQUESTED": [
          {
            "target": "#contender.leaving"
          }
        ],
        "CLIENT_ENDED": [
          {
            "target": "#contender.released"
          }
        ],
        "NODE_DELETED": [
          {}
        ],
        "SESSION_ENDED": [
          {}
        ],
        "DISCONNECTED": [
          {}
        ]
      },
      "after": {
        "grace": [
          {
            "target": "#contender.leaving"
          }
        ]
      }
    },
    "leaving": {
      "id": "contender.leaving",
      "description": "Its nodes are removed in the background, however long that takes, and in a new session if need be.",
      "entry": [
        "nodes.remove"
      ],
      "on": {
        "NODES_REMOVED": [
          {
            "target": "#contender.released"
          }
        ],
        "REFUSED": [
          {
            "target": "#contender.released",
            "actions": [
              "caller.refuse"
            ]
          }
        ],
        "CLIENT_ENDED": [
          {
            "target": "#contender.released"
          }
        ],
        "RELEASE_REQUESTED": [
          {}
        ],
        "SESSION_ENDED": [
          {}
        ],
        "DISCONNECTED": [
          {}
        ]
      }
    },
    "released": {
      "id": "contender.released",
      "description": "It has no node, or one that ends with the session.",
      "type": "final",
      "entry": [
        "work.stop"
      ]
    }
  }
});
