import { createMachine } from "xstate";

export default createMachine({
  "id": "suspicion",
  "type": "parallel",
  "states": {
    "leader": {
      "id": "suspicion.leader",
      "description": "What this server thinks of the leader that it has elected, which may be itself.",
      "initial": "leaderless",
      "on": {
        "NO_LEADER": [
          {
            "target": "#suspicion.leader.leaderless"
          }
        ],
        "LEADER_ENDED": [
          {
            "target": "#suspicion.leader.leaderless",
            "actions": [
              "role.abandon"
            ]
          }
        ],
        "LEADER_WORKS": [
          {
            "target": "#suspicion.leader.trusting"
          }
        ],
        "LEADER_APPOINTED": [
          {
            "target": "#suspicion.leader.trusting",
            "actions": [
              "election.appoint"
            ]
          }
        ],
        "LEADER_MISSED": [
          {
            "target": "#suspicion.leader.doubting",
            "actions": [
              "doubt.report"
            ]
          }
        ],
        "LEADER_DESERTED": [
          {
            "target": "#suspicion.leader.deserting",
            "actions": [
              "doubt.report"
            ]
          }
        ],
        "HISTORY_ELSEWHERE": [
          {
            "target": "#suspicion.leader.constrained",
            "actions": [
              "constraint.report"
            ]
          }
        ]
      },
      "states": {
        "leaderless": {
          "id": "suspicion.leader.leaderless",
          "description": "The server has no role. It takes part in an election, or waits for its disk."
        },
        "trusting": {
          "id": "suspicion.leader.trusting",
          "description": "The leader is heard, reaches a quorum, and has a disk that works.",
          "on": {
            "EPOCH_OVERTAKEN": [
              {
                "target": "#suspicion.leader.leaderless",
                "actions": [
                  "epoch.skip"
                ]
              }
            ],
            "OTHER_HISTORY": [
              {
                "target": "#suspicion.leader.threatened",
                "actions": [
                  "threat.report"
                ]
              }
            ]
          }
        },
        "threatened": {
          "id": "suspicion.leader.threatened",
          "description": "This server leads, and another one would win an election with a foreign history. So it stays."
        },
        "doubting": {
          "id": "suspicion.leader.doubting",
          "description": "The leader fails this server, which keeps its role: its own link may be the problem.",
          "on": {
            "LEADER_DESERTED": [
              {
                "target": "#suspicion.leader.deserting"
              }
            ],
            "LEADER_MISSED": [
              {}
            ]
          }
        },
        "deserting": {
          "id": "suspicion.leader.deserting",
          "description": "A quorum misses the leader. It gets one more beat, since all links may just have come back.",
          "on": {
            "LEADER_DESERTED": [
              {
                "target": "#suspicion.leader.leaderless",
                "actions": [
                  "role.end"
                ]
              }
            ],
            "LEADER_MISSED": [
              {
                "target": "#suspicion.leader.doubting"
              }
            ]
          }
        },
        "constrained": {
          "id": "suspicion.leader.constrained",
          "description": "Only this server reaches a quorum, and it lacks txns that may be committed. Nobody can lead."
        }
      }
    },
    "disk": {
      "id": "suspicion.disk",
      "description": "Whether writes to the log and the epoch files end.",
      "initial": "working",
      "states": {
        "working": {
          "id": "suspicion.disk.working",
          "description": "No write has been waiting for long.",
          "on": {
            "DISK_STALLED": [
              {
                "target": "#suspicion.disk.stalled",
                "actions": [
                  "stall.report"
                ]
              }
            ]
          }
        },
        "stalled": {
          "id": "suspicion.disk.stalled",
          "description": "The disk hangs or is full. Heartbeats say so, and a quorum of other servers replaces such a leader.",
          "on": {
            "DISK_ANSWERED": [
              {
                "target": "#suspicion.disk.working",
                "actions": [
                  "recovery.report"
                ]
              }
            ]
          }
        }
      }
    }
  }
});
