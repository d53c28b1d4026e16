import { createMachine } from "xstate";

export default createMachine({
  "id": "forwarded-write",
  "initial": "received",
  "states": {
    "received": {
      "id": "forwarded-write.received",
      "description": "The ensemble has no part in the request so far. Reads and refused requests remain here.",
      "on": {
        "WRITE_QUEUED": [
          {
            "target": "#forwarded-write.write"
          }
        ],
        "SYNC_QUEUED": [
          {
            "target": "#forwarded-write.sync"
          }
        ]
      }
    },
    "write": {
      "id": "forwarded-write.write",
      "description": "A write takes effect at most once.",
      "initial": "waiting",
      "states": {
        "waiting": {
          "id": "forwarded-write.write.waiting",
          "description": "No leader has had the write.",
          "on": {
            "LEADER_PRESENT": [
              {
                "target": "#forwarded-write.write.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "EPOCH_CHANGED": [
              {
                "target": "#forwarded-write.write.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "EPOCH_CONTINUED": [
              {
                "target": "#forwarded-write.write.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "CONNECTION_ENDED": [
              {
                "target": "#forwarded-write.dropped"
              }
            ]
          }
        },
        "submitted": {
          "id": "forwarded-write.write.submitted",
          "description": "The write was sent to the present leader.",
          "on": {
            "COMMITTED": [
              {
                "target": "#forwarded-write.answered"
              }
            ],
            "ANSWERED_HERE": [
              {
                "target": "#forwarded-write.answered"
              }
            ],
            "LEADER_LOST": [
              {
                "target": "#forwarded-write.write.inDoubt"
              }
            ],
            "CONNECTION_ENDED": [
              {
                "target": "#forwarded-write.orphaned"
              }
            ]
          }
        },
        "inDoubt": {
          "id": "forwarded-write.write.inDoubt",
          "description": "The last leader may have proposed the write. If so, the next leader's history may answer it.",
          "on": {
            "COMMITTED": [
              {
                "target": "#forwarded-write.answered"
              }
            ],
            "EPOCH_CHANGED": [
              {
                "target": "#forwarded-write.write.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "EPOCH_CONTINUED": [
              {
                "target": "#forwarded-write.write.givenUp"
              }
            ],
            "CONNECTION_ENDED": [
              {
                "target": "#forwarded-write.orphaned"
              }
            ]
          }
        },
        "givenUp": {
          "id": "forwarded-write.write.givenUp",
          "description": "This server cannot know the outcome. No later request of the connection is submitted.",
          "entry": [
            "connection.end"
          ],
          "on": {
            "CONNECTION_ENDED": [
              {
                "target": "#forwarded-write.orphaned"
              }
            ]
          }
        }
      }
    },
    "sync": {
      "id": "forwarded-write.sync",
      "description": "A sync changes nothing, so it may always be repeated.",
      "initial": "waiting",
      "on": {
        "CONNECTION_ENDED": [
          {
            "target": "#forwarded-write.dropped"
          }
        ]
      },
      "states": {
        "waiting": {
          "id": "forwarded-write.sync.waiting",
          "description": "No leader will answer the sync.",
          "on": {
            "LEADER_PRESENT": [
              {
                "target": "#forwarded-write.sync.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "EPOCH_CHANGED": [
              {
                "target": "#forwarded-write.sync.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ],
            "EPOCH_CONTINUED": [
              {
                "target": "#forwarded-write.sync.submitted",
                "actions": [
                  "request.submit"
                ]
              }
            ]
          }
        },
        "submitted": {
          "id": "forwarded-write.sync.submitted",
          "description": "The sync was sent to the present leader.",
          "on": {
            "SYNCED": [
              {
                "target": "#forwarded-write.synced"
              }
            ],
            "ANSWERED_HERE": [
              {
                "target": "#forwarded-write.answered"
              }
            ],
            "LEADER_LOST": [
              {
                "target": "#forwarded-write.sync.waiting"
              }
            ]
          }
        }
      }
    },
    "answered": {
      "id": "forwarded-write.answered",
      "description": "The reply is written.",
      "type": "final"
    },
    "synced": {
      "id": "forwarded-write.synced",
      "description": "This server answers the sync in its turn, like a read.",
      "type": "final"
    },
    "dropped": {
      "id": "forwarded-write.dropped",
      "description": "The request has no effect, and nobody waits for it.",
      "type": "final"
    },
    "orphaned": {
      "id": "forwarded-write.orphaned",
      "description": "The write may still be committed. Its txn must not answer a request of the session's next connection.",
      "type": "final",
      "entry": [
        "orphan.remember"
      ]
    }
  }
});
