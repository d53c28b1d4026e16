import { createMachine } from "xstate";

export default createMachine({
  "id": "reconfig",
  "initial": "stable",
  "on": {
    "LOADED": [
      {
        "target": "#reconfig.joint.logged",
        "guard": "reconfigLogged"
      },
      {
        "target": "#reconfig.stable.unestablished"
      }
    ],
    "ROLE_ENDED": [
      {
        "target": "#reconfig.joint.logged",
        "guard": "reconfigLogged"
      },
      {
        "target": "#reconfig.stable.unestablished"
      }
    ],
    "WRITE": [
      {
        "actions": [
          "write.admit"
        ]
      }
    ],
    "RECONFIG": [
      {
        "actions": [
          "reconfig.check"
        ]
      }
    ]
  },
  "states": {
    "stable": {
      "id": "reconfig.stable",
      "description": "No reconfig is under way at this server.",
      "initial": "unestablished",
      "on": {
        "ESTABLISHED": [
          {
            "target": "#reconfig.removed",
            "guard": "leadsWithoutVote"
          },
          {
            "target": "#reconfig.stable.serving",
            "guard": "hasOtherRole",
            "actions": [
              "learner.leave"
            ]
          },
          {
            "target": "#reconfig.stable.serving"
          }
        ]
      },
      "states": {
        "unestablished": {
          "id": "reconfig.stable.unestablished",
          "description": "Election and synchronization. A learner keeps the role in which it took part in the election.",
          "on": {
            "APPLIED": [
              {}
            ]
          }
        },
        "serving": {
          "id": "reconfig.stable.serving",
          "description": "The server serves in the role that its configuration gives it.",
          "on": {
            "PROPOSED": [
              {
                "target": "#reconfig.joint.removing",
                "guard": "removesSelf"
              },
              {
                "target": "#reconfig.joint.proposed"
              }
            ],
            "APPLIED": [
              {
                "target": "#reconfig.stable.changingRole",
                "guard": "hasOtherRole"
              }
            ]
          }
        },
        "changingRole": {
          "id": "reconfig.stable.changingRole",
          "description": "The learner finishes the packets that it has received, then connects again in its new role.",
          "on": {
            "APPLIED": [
              {}
            ]
          },
          "after": {
            "nextTurn": [
              {
                "target": "#reconfig.stable.unestablished",
                "actions": [
                  "learner.leave"
                ]
              }
            ]
          }
        }
      }
    },
    "joint": {
      "id": "reconfig.joint",
      "description": "Commits and elections need a quorum of both configurations. Another reconfig is refused.",
      "initial": "proposed",
      "entry": [
        "quorum.update"
      ],
      "exit": [
        "quorum.update"
      ],
      "on": {
        "RECONFIG": [
          {
            "actions": [
              "reconfig.refuse"
            ]
          }
        ]
      },
      "states": {
        "proposed": {
          "id": "reconfig.joint.proposed",
          "description": "This leader has proposed a reconfig, and keeps its vote.",
          "on": {
            "APPLIED": [
              {
                "target": "#reconfig.stable.serving"
              }
            ]
          }
        },
        "removing": {
          "id": "reconfig.joint.removing",
          "description": "This leader has proposed its own removal, and proposes no more: with a longer history and no vote, it could block every election.",
          "on": {
            "APPLIED": [
              {
                "target": "#reconfig.removed"
              }
            ],
            "WRITE": [
              {
                "actions": [
                  "write.drop"
                ]
              }
            ]
          }
        },
        "logged": {
          "id": "reconfig.joint.logged",
          "description": "The last role has logged a reconfig. It may be committed, and the old servers may have left.",
          "on": {
            "APPLIED": [
              {
                "target": "#reconfig.stable.unestablished"
              }
            ]
          }
        }
      }
    },
    "removed": {
      "id": "reconfig.removed",
      "description": "This leader has no vote. It proposes nothing, and steps down; its clients stay connected.",
      "on": {
        "WRITE": [
          {
            "actions": [
              "write.drop"
            ]
          }
        ]
      },
      "after": {
        "stepDownDelay": [
          {
            "actions": [
              "leader.stepDown"
            ]
          }
        ]
      }
    }
  }
});
