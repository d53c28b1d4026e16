import { createMachine } from "xstate";

export default createMachine({
  "id": "scrub",
  "initial": "resting",
  "states": {
    "resting": {
      "id": "scrub.resting",
      "description": "A pause between two rounds.",
      "on": {
        "RESTED": [
          {
            "target": "#scrub.verifying"
          }
        ]
      }
    },
    "verifying": {
      "id": "scrub.verifying",
      "description": "Reading snapshots and logs slowly, newest first, and checking their checksums.",
      "entry": [
        "scrub.verify"
      ],
      "on": {
        "FILES_WHOLE": [
          {
            "target": "#scrub.resting"
          }
        ],
        "INTERRUPTED": [
          {
            "target": "#scrub.resting"
          }
        ],
        "DAMAGE_FOUND": [
          {
            "target": "#scrub.covering",
            "actions": [
              "scrub.cover"
            ]
          }
        ]
      }
    },
    "covering": {
      "id": "scrub.covering",
      "description": "Starting a new log and writing a snapshot, after which no recovery needs the damaged file.",
      "on": {
        "SNAPSHOT_COVERS": [
          {
            "target": "#scrub.settingAside"
          }
        ],
        "INTERRUPTED": [
          {
            "target": "#scrub.resting"
          }
        ]
      }
    },
    "settingAside": {
      "id": "scrub.settingAside",
      "description": "Renaming the damaged file and all older ones, so that those that remain have no gap.",
      "entry": [
        "scrub.setAside"
      ],
      "on": {
        "FILES_SET_ASIDE": [
          {
            "target": "#scrub.resting"
          }
        ],
        "INTERRUPTED": [
          {
            "target": "#scrub.resting"
          }
        ]
      }
    }
  }
});
