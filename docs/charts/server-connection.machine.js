import { createMachine } from "xstate";

export default createMachine({
  "id": "server-connection",
  "initial": "handshaking",
  "on": {
    "SILENT": [
      {
        "target": "#server-connection.closed",
        "actions": [
          "connection.destroy"
        ]
      }
    ],
    "ROLE_ENDED": [
      {
        "target": "#server-connection.closed",
        "actions": [
          "connection.destroy"
        ]
      }
    ],
    "LEASE_ENDED": [
      {
        "target": "#server-connection.closed",
        "actions": [
          "connection.destroy"
        ]
      }
    ],
    "LOST": [
      {
        "target": "#server-connection.closed"
      }
    ]
  },
  "states": {
    "handshaking": {
      "id": "server-connection.handshaking",
      "description": "Waiting for a four-letter word or a ConnectRequest.",
      "on": {
        "WORD_ANSWERED": [
          {
            "target": "#server-connection.draining"
          }
        ],
        "SESSION_REFUSED": [
          {
            "target": "#server-connection.draining"
          }
        ],
        "SESSION_REQUESTED": [
          {
            "target": "#server-connection.awaitingSession"
          }
        ],
        "BAD_BYTES": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.destroy"
            ]
          }
        ]
      }
    },
    "awaitingSession": {
      "id": "server-connection.awaitingSession",
      "description": "The ensemble creates or confirms the session. Requests wait until then.",
      "entry": [
        "connection.pause"
      ],
      "on": {
        "SESSION_CONFIRMED": [
          {
            "target": "#server-connection.established",
            "actions": [
              "connection.resume"
            ]
          }
        ],
        "SESSION_REFUSED": [
          {
            "target": "#server-connection.draining"
          }
        ],
        "ENDED": [
          {
            "target": "#server-connection.draining"
          }
        ]
      }
    },
    "established": {
      "id": "server-connection.established",
      "description": "The session is served: requests are processed, replies and watch events are sent.",
      "initial": "reading",
      "on": {
        "BAD_BYTES": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.destroy"
            ]
          }
        ],
        "OVERFLOWED": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.destroy"
            ]
          }
        ],
        "LOGIN_REFUSED": [
          {
            "target": "#server-connection.draining"
          }
        ],
        "ENDED": [
          {
            "target": "#server-connection.draining"
          }
        ]
      },
      "states": {
        "reading": {
          "id": "server-connection.established.reading",
          "description": "All requests are accepted.",
          "on": {
            "PAUSED": [
              {
                "target": "#server-connection.established.paused",
                "actions": [
                  "connection.pause"
                ]
              }
            ],
            "LAST_REQUEST": [
              {
                "target": "#server-connection.finishing"
              }
            ],
            "IDENTITY_REQUIRED": [
              {
                "target": "#server-connection.established.identifying"
              }
            ],
            "REQUEST": [
              {
                "actions": [
                  "connection.request"
                ]
              }
            ]
          }
        },
        "identifying": {
          "id": "server-connection.established.identifying",
          "description": "Only credentials are accepted, until the client has proved one of the required identities.",
          "on": {
            "IDENTIFIED": [
              {
                "target": "#server-connection.established.reading"
              }
            ],
            "REQUEST": [
              {
                "actions": [
                  "connection.credentials"
                ]
              }
            ]
          }
        },
        "paused": {
          "id": "server-connection.established.paused",
          "description": "The client reads too slowly or sends too much. Nothing more is read until it has received its replies.",
          "on": {
            "RESUMED": [
              {
                "target": "#server-connection.established.reading",
                "actions": [
                  "connection.resume"
                ]
              }
            ]
          }
        }
      }
    },
    "finishing": {
      "id": "server-connection.finishing",
      "description": "The last request has arrived. Nothing more is read, and the pending replies are sent.",
      "on": {
        "ENDED": [
          {
            "target": "#server-connection.draining"
          }
        ],
        "OVERFLOWED": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.destroy"
            ]
          }
        ]
      }
    },
    "draining": {
      "id": "server-connection.draining",
      "description": "The last bytes are being sent.",
      "on": {
        "FLUSHED": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.close"
            ]
          }
        ],
        "OVERFLOWED": [
          {
            "target": "#server-connection.closed",
            "actions": [
              "connection.destroy"
            ]
          }
        ],
        "ENDED": [
          {}
        ]
      }
    },
    "closed": {
      "id": "server-connection.closed",
      "description": "The connection is closed. The session remains until it expires, unless it was closed.",
      "type": "final"
    }
  }
});
