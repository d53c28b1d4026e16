import { createMachine } from "xstate";

export default createMachine({
  "id": "login",
  "initial": "idle",
  "states": {
    "idle": {
      "id": "login.idle",
      "description": "The connection is established, including TLS if it is used. Nothing was sent or read yet.",
      "on": {
        "ACCEPTED": [
          {
            "target": "#login.accepting",
            "guard": "electionPort"
          },
          {
            "target": "#login.accepting.awaitingRequest"
          }
        ],
        "CONNECTED": [
          {
            "target": "#login.connecting",
            "guard": "learnerRequireSasl and electionPort"
          },
          {
            "target": "#login.connecting.awaitingChallenge",
            "guard": "learnerRequireSasl"
          },
          {
            "target": "#login.open",
            "actions": [
              "connection.announce"
            ]
          }
        ]
      }
    },
    "accepting": {
      "id": "login.accepting",
      "description": "The other server has connected. This server does not know of the connection yet.",
      "initial": "awaitingIntroduction",
      "on": {
        "OTHER_BYTES": [
          {
            "target": "#login.anonymous"
          }
        ],
        "ENDED": [
          {
            "target": "#login.anonymous"
          }
        ],
        "CLOSED": [
          {
            "target": "#login.closed"
          }
        ],
        "RECEIVED": [
          {
            "actions": [
              "login.readToken"
            ]
          }
        ]
      },
      "after": {
        "loginLimit": [
          {
            "target": "#login.anonymous"
          }
        ]
      },
      "states": {
        "awaitingIntroduction": {
          "id": "login.accepting.awaitingIntroduction",
          "description": "The other server's id and addresses come first. They are kept until the login is over.",
          "on": {
            "INTRODUCTION": [
              {
                "target": "#login.accepting.awaitingRequest"
              }
            ],
            "BAD_INTRODUCTION": [
              {
                "target": "#login.closed",
                "actions": [
                  "connection.refuse"
                ]
              }
            ],
            "RECEIVED": [
              {
                "actions": [
                  "login.readIntroduction"
                ]
              }
            ]
          }
        },
        "awaitingRequest": {
          "id": "login.accepting.awaitingRequest",
          "description": "The first login packet asks for a challenge. Its content is ignored.",
          "on": {
            "LOGIN_REQUEST": [
              {
                "target": "#login.accepting.awaitingResponse"
              }
            ]
          }
        },
        "awaitingResponse": {
          "id": "login.accepting.awaitingResponse",
          "description": "The other server has one attempt to answer a new challenge with a user's password.",
          "entry": [
            "challenge.send"
          ],
          "on": {
            "RIGHT_RESPONSE": [
              {
                "target": "#login.open",
                "actions": [
                  "success.send",
                  "connection.announce"
                ]
              }
            ],
            "WRONG_RESPONSE": [
              {
                "target": "#login.closed",
                "actions": [
                  "refusal.send",
                  "connection.refuse"
                ]
              }
            ]
          }
        }
      }
    },
    "anonymous": {
      "id": "login.anonymous",
      "description": "The other server does not log in. This is allowed while an ensemble is being changed to logins.",
      "always": [
        {
          "target": "#login.closed",
          "guard": "serverRequireSasl",
          "actions": [
            "connection.refuse"
          ]
        },
        {
          "target": "#login.open",
          "actions": [
            "connection.announce"
          ]
        }
      ]
    },
    "connecting": {
      "id": "login.connecting",
      "description": "This server logs in. The other server has to prove that it knows the password too.",
      "initial": "introducing",
      "on": {
        "CHALLENGE": [
          {
            "target": "#login.closed",
            "actions": [
              "connection.abandon"
            ]
          }
        ],
        "SUCCESS": [
          {
            "target": "#login.closed",
            "actions": [
              "connection.abandon"
            ]
          }
        ],
        "REFUSAL": [
          {
            "target": "#login.closed",
            "actions": [
              "connection.abandon"
            ]
          }
        ],
        "ENDED": [
          {
            "target": "#login.closed",
            "actions": [
              "connection.abandon"
            ]
          }
        ],
        "CLOSED": [
          {
            "target": "#login.closed"
          }
        ],
        "RECEIVED": [
          {
            "actions": [
              "login.readAnswer"
            ]
          }
        ],
        "WRITE": [
          {
            "actions": [
              "output.keep"
            ]
          }
        ],
        "FINISH": [
          {
            "actions": [
              "output.keepEnd"
            ]
          }
        ]
      },
      "after": {
        "loginLimit": [
          {
            "target": "#login.closed",
            "guard": "electionPort",
            "actions": [
              "connection.abandon"
            ]
          }
        ]
      },
      "states": {
        "introducing": {
          "id": "login.connecting.introducing",
          "description": "This server's first write, its id and addresses, is sent at once. Later writes wait for the proof.",
          "entry": [
            "output.hold",
            "connection.announce"
          ],
          "on": {
            "INTRODUCTION_SENT": [
              {
                "target": "#login.connecting.awaitingChallenge"
              }
            ],
            "WRITE": [
              {
                "actions": [
                  "output.introduce"
                ]
              }
            ]
          }
        },
        "awaitingChallenge": {
          "id": "login.connecting.awaitingChallenge",
          "description": "This server has asked for a challenge.",
          "entry": [
            "request.send"
          ],
          "on": {
            "CHALLENGE": [
              {
                "target": "#login.connecting.awaitingProof",
                "guard": "wellFormed"
              },
              {
                "target": "#login.closed",
                "actions": [
                  "connection.abandon"
                ]
              }
            ]
          }
        },
        "awaitingProof": {
          "id": "login.connecting.awaitingProof",
          "description": "The response contains a challenge in return. Success counts only with the answer to it.",
          "entry": [
            "response.send"
          ],
          "on": {
            "SUCCESS": [
              {
                "target": "#login.open",
                "guard": "proved and electionPort",
                "actions": [
                  "output.release"
                ]
              },
              {
                "target": "#login.open",
                "guard": "proved",
                "actions": [
                  "connection.announce"
                ]
              }
            ]
          }
        }
      }
    },
    "open": {
      "id": "login.open",
      "description": "The connection belongs to the election or to Zab. Its bytes no longer pass through this chart.",
      "type": "final",
      "entry": [
        "input.release"
      ]
    },
    "closed": {
      "id": "login.closed",
      "description": "Everything that was received or held back is discarded.",
      "type": "final"
    }
  }
});
