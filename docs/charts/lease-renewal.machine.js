import { createMachine } from "xstate";

export default createMachine({
  "id": "lease-renewal",
  "initial": "leaderless",
  "on": {
    "LEADER_FOUND": [
      {
        "target": "#lease-renewal.confirmed"
      }
    ],
    "STARTED_ALONE": [
      {
        "target": "#lease-renewal.alone"
      }
    ],
    "CLIENT_HEARD": [
      {
        "actions": [
          "lease.request"
        ]
      }
    ]
  },
  "states": {
    "leaderless": {
      "id": "lease-renewal.leaderless",
      "description": "No lease is renewed. Each client is sent away at its deadline.",
      "initial": "checking",
      "states": {
        "checking": {
          "id": "lease-renewal.leaderless.checking",
          "description": "Clients are checked at the end of the turn, since a confirmation may be waiting in a socket.",
          "on": {
            "CLIENTS_REMAIN": [
              {
                "target": "#lease-renewal.leaderless.waiting"
              }
            ],
            "NO_CLIENT_REMAINS": [
              {
                "target": "#lease-renewal.leaderless.empty"
              }
            ],
            "TURN_ENDED": [
              {
                "actions": [
                  "clients.sendAway"
                ]
              }
            ]
          }
        },
        "waiting": {
          "id": "lease-renewal.leaderless.waiting",
          "description": "No client's deadline has passed.",
          "after": {
            "nextDeadline": [
              {
                "target": "#lease-renewal.leaderless.checking"
              }
            ]
          }
        },
        "empty": {
          "id": "lease-renewal.leaderless.empty",
          "description": "No client has a session here."
        }
      }
    },
    "alone": {
      "id": "lease-renewal.alone",
      "description": "No other server can expire this server's sessions, so it renews their leases itself.",
      "on": {
        "ROLE_ENDED": [
          {
            "target": "#lease-renewal.leaderless",
            "actions": [
              "wait.begin"
            ]
          }
        ],
        "CLIENT_HEARD": [
          {
            "actions": [
              "lease.grant"
            ]
          }
        ]
      }
    },
    "confirmed": {
      "id": "lease-renewal.confirmed",
      "description": "The leader owes no confirmation.",
      "initial": "idle",
      "on": {
        "ROLE_ENDED": [
          {
            "target": "#lease-renewal.leaderless",
            "actions": [
              "wait.begin"
            ]
          }
        ]
      },
      "states": {
        "idle": {
          "id": "lease-renewal.confirmed.idle",
          "description": "No report is due.",
          "on": {
            "REPORT_DUE": [
              {
                "target": "#lease-renewal.confirmed.due"
              }
            ]
          }
        },
        "due": {
          "id": "lease-renewal.confirmed.due",
          "description": "All clients that are heard in this turn share one report.",
          "on": {
            "TURN_ENDED": [
              {
                "target": "#lease-renewal.reported",
                "actions": [
                  "wait.begin",
                  "report.send"
                ]
              }
            ]
          }
        }
      }
    },
    "reported": {
      "id": "lease-renewal.reported",
      "description": "The leader has a report to confirm. There is one at a time, since a confirmation does not name it.",
      "initial": "idle",
      "on": {
        "ROLE_ENDED": [
          {
            "target": "#lease-renewal.leaderless"
          }
        ]
      },
      "after": {
        "confirmLimit": [
          {
            "target": "#lease-renewal.overdue"
          }
        ]
      },
      "states": {
        "idle": {
          "id": "lease-renewal.reported.idle",
          "description": "No further report is due.",
          "on": {
            "REPORT_DUE": [
              {
                "target": "#lease-renewal.reported.due"
              }
            ],
            "REPORT_CONFIRMED": [
              {
                "target": "#lease-renewal.confirmed",
                "actions": [
                  "leases.extend"
                ]
              }
            ]
          }
        },
        "due": {
          "id": "lease-renewal.reported.due",
          "description": "The next report follows the confirmation.",
          "on": {
            "REPORT_CONFIRMED": [
              {
                "target": "#lease-renewal.confirmed.due",
                "actions": [
                  "leases.extend"
                ]
              }
            ]
          }
        }
      }
    },
    "overdue": {
      "id": "lease-renewal.overdue",
      "description": "The leader, or its quorum, does not answer. Each client is sent away at its deadline.",
      "initial": "checking",
      "on": {
        "REPORT_CONFIRMED": [
          {
            "target": "#lease-renewal.confirmed.due",
            "actions": [
              "leases.extend"
            ]
          }
        ],
        "ROLE_ENDED": [
          {
            "target": "#lease-renewal.leaderless"
          }
        ]
      },
      "states": {
        "checking": {
          "id": "lease-renewal.overdue.checking",
          "description": "Clients are checked at the end of the turn, since a confirmation may be waiting in a socket.",
          "on": {
            "CLIENTS_REMAIN": [
              {
                "target": "#lease-renewal.overdue.waiting"
              }
            ],
            "NO_CLIENT_REMAINS": [
              {
                "target": "#lease-renewal.overdue.empty"
              }
            ],
            "TURN_ENDED": [
              {
                "actions": [
                  "clients.sendAway"
                ]
              }
            ]
          }
        },
        "waiting": {
          "id": "lease-renewal.overdue.waiting",
          "description": "No client's deadline has passed.",
          "on": {
            "SESSION_REQUESTED": [
              {
                "target": "#lease-renewal.overdue.gathering"
              }
            ]
          },
          "after": {
            "nextDeadline": [
              {
                "target": "#lease-renewal.overdue.checking"
              }
            ]
          }
        },
        "empty": {
          "id": "lease-renewal.overdue.empty",
          "description": "No client has a session here.",
          "on": {
            "SESSION_REQUESTED": [
              {
                "target": "#lease-renewal.overdue.gathering"
              }
            ]
          }
        },
        "gathering": {
          "id": "lease-renewal.overdue.gathering",
          "description": "A new client may have the earliest deadline. Those that follow it share its check.",
          "after": {
            "betweenChecks": [
              {
                "target": "#lease-renewal.overdue.checking"
              }
            ]
          }
        }
      }
    }
  }
});
