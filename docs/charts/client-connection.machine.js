import { createMachine } from "xstate";

export default createMachine({
  "id": "client-connection",
  "initial": "connecting",
  "on": {
    "SERVERS_CHANGED": [
      {}
    ]
  },
  "states": {
    "connecting": {
      "id": "client-connection.connecting",
      "description": "Connecting to a server of the list. Requests wait.",
      "initial": "opening",
      "on": {
        "SOCKET_CLOSED": [
          {
            "target": "#client-connection.disconnected",
            "guard": "roundFailed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          },
          {
            "target": "#client-connection.disconnected"
          }
        ],
        "PROTOCOL_VIOLATED": [
          {
            "target": "#client-connection.disconnected",
            "guard": "roundFailed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          },
          {
            "target": "#client-connection.disconnected"
          }
        ],
        "EXPIRY_PASSED": [
          {
            "target": "#client-connection.expired"
          }
        ],
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closed"
          }
        ],
        "SERVERS_CHANGED": [
          {
            "target": "#client-connection.connecting",
            "guard": "serverRemoved",
            "actions": [
              "socket.drop"
            ]
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.hold"
            ]
          }
        ]
      },
      "after": {
        "connectTimeout": [
          {
            "target": "#client-connection.disconnected",
            "guard": "roundFailed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          },
          {
            "target": "#client-connection.disconnected"
          }
        ]
      },
      "states": {
        "opening": {
          "id": "client-connection.connecting.opening",
          "description": "The socket is being opened.",
          "entry": [
            "socket.open"
          ],
          "on": {
            "SOCKET_CONNECTED": [
              {
                "target": "#client-connection.connecting.handshaking"
              }
            ]
          }
        },
        "handshaking": {
          "id": "client-connection.connecting.handshaking",
          "description": "ConnectRequest is sent. The server opens a new session or continues the existing one.",
          "entry": [
            "handshake.send"
          ],
          "on": {
            "LOGIN_REQUIRED": [
              {
                "target": "#client-connection.connecting.loggingIn"
              }
            ],
            "SESSION_ESTABLISHED": [
              {
                "target": "#client-connection.readOnly",
                "guard": "isReadOnly"
              },
              {
                "target": "#client-connection.connected"
              }
            ],
            "SESSION_REFUSED": [
              {
                "target": "#client-connection.expired"
              }
            ],
            "CONNECT_RESPONSE": [
              {
                "actions": [
                  "client.handshake"
                ]
              }
            ]
          }
        },
        "loggingIn": {
          "id": "client-connection.connecting.loggingIn",
          "description": "The session is open. Only SASL tokens are sent until the login is complete.",
          "entry": [
            "login.begin"
          ],
          "on": {
            "SESSION_ESTABLISHED": [
              {
                "target": "#client-connection.readOnly",
                "guard": "isReadOnly"
              },
              {
                "target": "#client-connection.connected"
              }
            ],
            "AUTH_REFUSED": [
              {
                "target": "#client-connection.authFailed"
              }
            ],
            "CONNECT_RESPONSE": [
              {
                "actions": [
                  "client.login"
                ]
              }
            ]
          }
        }
      }
    },
    "connected": {
      "id": "client-connection.connected",
      "description": "The session is served: requests are sent, replies and watch events arrive.",
      "initial": "beating",
      "entry": [
        "expiry.stop",
        "state.announce",
        "session.resume"
      ],
      "exit": [
        "expiry.start"
      ],
      "on": {
        "SERVERS_CHANGED": [
          {
            "target": "#client-connection.connecting",
            "guard": "serverRemoved",
            "actions": [
              "socket.drop",
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "SOCKET_CLOSED": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "PROTOCOL_VIOLATED": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "AUTH_REFUSED": [
          {
            "target": "#client-connection.authFailed"
          }
        ],
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closing"
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.send"
            ]
          }
        ],
        "REPLY": [
          {
            "actions": [
              "client.reply"
            ]
          }
        ],
        "WATCH_EVENT": [
          {
            "actions": [
              "client.watchEvent"
            ]
          }
        ]
      },
      "after": {
        "silence": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ]
      },
      "states": {
        "beating": {
          "id": "client-connection.connected.beating",
          "description": "A ping every T/3 keeps the session alive and shows whether the server still answers.",
          "after": {
            "oneThird": [
              {
                "target": "#client-connection.connected.beating",
                "actions": [
                  "ping.send"
                ]
              }
            ]
          }
        }
      }
    },
    "readOnly": {
      "id": "client-connection.readOnly",
      "description": "The server has no quorum and only answers reads. The client looks for another server that accepts writes.",
      "initial": "searching",
      "entry": [
        "expiry.stop",
        "state.announce",
        "session.resume"
      ],
      "exit": [
        "expiry.start"
      ],
      "on": {
        "WRITABLE_SERVER_FOUND": [
          {
            "target": "#client-connection.connecting",
            "actions": [
              "socket.drop",
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "SERVERS_CHANGED": [
          {
            "target": "#client-connection.connecting",
            "guard": "serverRemoved",
            "actions": [
              "socket.drop",
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "SOCKET_CLOSED": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "PROTOCOL_VIOLATED": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ],
        "AUTH_REFUSED": [
          {
            "target": "#client-connection.authFailed"
          }
        ],
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closing"
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.send"
            ]
          }
        ],
        "REPLY": [
          {
            "actions": [
              "client.reply"
            ]
          }
        ],
        "WATCH_EVENT": [
          {
            "actions": [
              "client.watchEvent"
            ]
          }
        ]
      },
      "after": {
        "silence": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "requests.fail CONNECTIONLOSS",
              "state.announce"
            ]
          }
        ]
      },
      "states": {
        "searching": {
          "id": "client-connection.readOnly.searching",
          "description": "Like `beating`, but each time another server is also asked whether it accepts writes.",
          "after": {
            "oneThird": [
              {
                "target": "#client-connection.readOnly.searching",
                "actions": [
                  "ping.send",
                  "writable.search"
                ]
              }
            ]
          }
        }
      }
    },
    "disconnected": {
      "id": "client-connection.disconnected",
      "description": "Not connected. A random delay before the next server prevents many clients from connecting at the same time.",
      "entry": [
        "socket.drop",
        "backoff.start"
      ],
      "exit": [
        "backoff.stop"
      ],
      "on": {
        "BACKOFF_PASSED": [
          {
            "target": "#client-connection.connecting"
          }
        ],
        "EXPIRY_PASSED": [
          {
            "target": "#client-connection.expired"
          }
        ],
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closed"
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.hold"
            ]
          }
        ]
      }
    },
    "closing": {
      "id": "client-connection.closing",
      "description": "closeSession is sent. Replies to earlier requests still arrive.",
      "entry": [
        "expiry.stop",
        "closeSession.send"
      ],
      "on": {
        "SESSION_CLOSED": [
          {
            "target": "#client-connection.closed"
          }
        ],
        "SOCKET_CLOSED": [
          {
            "target": "#client-connection.closed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          }
        ],
        "PROTOCOL_VIOLATED": [
          {
            "target": "#client-connection.closed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.refuseClosed"
            ]
          }
        ],
        "REPLY": [
          {
            "actions": [
              "client.reply"
            ]
          }
        ],
        "WATCH_EVENT": [
          {
            "actions": [
              "client.watchEvent"
            ]
          }
        ],
        "AUTH_REFUSED": [
          {}
        ],
        "WRITABLE_SERVER_FOUND": [
          {}
        ],
        "CLOSE_REQUESTED": [
          {}
        ]
      },
      "after": {
        "oneThird": [
          {
            "target": "#client-connection.closed",
            "actions": [
              "requests.fail CONNECTIONLOSS"
            ]
          }
        ]
      }
    },
    "closed": {
      "id": "client-connection.closed",
      "description": "The application has closed the session.",
      "entry": [
        "expiry.stop",
        "socket.drop",
        "requests.fail CLOSING",
        "state.announce"
      ],
      "on": {
        "SEND": [
          {
            "actions": [
              "client.refuseClosed"
            ]
          }
        ],
        "CLOSE_REQUESTED": [
          {}
        ]
      }
    },
    "expired": {
      "id": "client-connection.expired",
      "description": "A server has refused the session, or none has answered for 4T/3. Its ephemeral nodes and watches are lost.",
      "entry": [
        "expiry.stop",
        "socket.drop",
        "requests.fail SESSIONEXPIRED",
        "state.announce"
      ],
      "on": {
        "RENEWAL_REQUESTED": [
          {
            "target": "#client-connection.disconnected",
            "actions": [
              "session.forget"
            ]
          }
        ],
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closed"
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.refuseExpired"
            ]
          }
        ]
      }
    },
    "authFailed": {
      "id": "client-connection.authFailed",
      "description": "A server has refused the credentials. Further requests would run without them.",
      "entry": [
        "expiry.stop",
        "socket.drop",
        "requests.fail AUTHFAILED",
        "state.announce"
      ],
      "on": {
        "CLOSE_REQUESTED": [
          {
            "target": "#client-connection.closed"
          }
        ],
        "SEND": [
          {
            "actions": [
              "client.refuseAuthFailed"
            ]
          }
        ]
      }
    }
  }
});
