import { createMachine } from "xstate";

export default createMachine({
  "id": "election",
  "initial": "idle",
  "on": {
    "MEMBERSHIP_CHANGED": [
      {}
    ],
    "CHANNEL_UP": [
      {}
    ],
    "CHANNEL_DOWN": [
      {}
    ]
  },
  "states": {
    "idle": {
      "id": "election.idle",
      "description": "The server is still recovering its data and has no vote yet.",
      "on": {
        "LOOK": [
          {
            "target": "#election.looking"
          }
        ],
        "NOTIFICATION": [
          {}
        ]
      }
    },
    "looking": {
      "id": "election.looking",
      "description": "Exchanging votes until a quorum votes for the same server.",
      "initial": "collecting",
      "entry": [
        "channels.connect",
        "notification.broadcast"
      ],
      "on": {
        "APPOINTED": [
          {
            "target": "#election.settled"
          }
        ],
        "NOTIFICATION": [
          {
            "target": "#election.settled",
            "guard": "establishedElsewhere"
          },
          {
            "target": "#election.settled",
            "guard": "runningEnsemble"
          },
          {
            "target": "#election.looking.weighing",
            "guard": "changesProposal",
            "actions": [
              "notification.broadcast"
            ]
          },
          {
            "target": "#election.looking.weighing",
            "guard": "completesQuorum"
          },
          {
            "guard": "foreignLooking",
            "actions": [
              "notification.answer"
            ]
          },
          {
            "guard": "lacksWitnesses",
            "actions": [
              "notification.broadcast"
            ]
          },
          {
            "guard": "fromOtherConfiguration"
          },
          {
            "guard": "ignorable"
          },
          {
            "guard": "fromOlderRound",
            "actions": [
              "notification.answer"
            ]
          },
          {
            "guard": "fromSettled"
          },
          {
            "guard": "missedOurVote",
            "actions": [
              "notification.answer"
            ]
          },
          {
            "guard": "looking"
          }
        ]
      },
      "states": {
        "collecting": {
          "id": "election.looking.collecting",
          "description": "There is no quorum yet. The vote is repeated at increasing intervals, and lost connections are opened again.",
          "after": {
            "interval": [
              {
                "target": "#election.looking.collecting",
                "actions": [
                  "channels.connect",
                  "notification.broadcast"
                ]
              }
            ]
          },
          "always": [
            {
              "target": "#election.looking.finalizing",
              "guard": "quorumReached"
            }
          ]
        },
        "weighing": {
          "id": "election.looking.weighing",
          "description": "The own vote or the received votes have changed: check whether there is a quorum now.",
          "always": [
            {
              "target": "#election.looking.finalizing",
              "guard": "quorumReached"
            },
            {
              "target": "#election.looking.collecting"
            }
          ]
        },
        "finalizing": {
          "id": "election.looking.finalizing",
          "description": "A quorum agrees. Waiting a moment, because a better vote may still arrive.",
          "after": {
            "finalizeWait": [
              {
                "target": "#election.settled"
              }
            ]
          },
          "always": [
            {
              "target": "#election.settled",
              "guard": "everyoneSpoke"
            },
            {
              "target": "#election.looking.collecting",
              "guard": "quorumLost"
            }
          ]
        }
      }
    },
    "settled": {
      "id": "election.settled",
      "description": "The election is decided. Servers that are still looking are told the leader.",
      "initial": "awaitingEpoch",
      "entry": [
        "election.decided"
      ],
      "on": {
        "LOOK": [
          {
            "target": "#election.looking"
          }
        ],
        "EPOCH_ESTABLISHED": [
          {
            "target": "#election.settled.established"
          }
        ],
        "NOTIFICATION": [
          {
            "guard": "looking",
            "actions": [
              "notification.answer"
            ]
          },
          {}
        ]
      },
      "states": {
        "awaitingEpoch": {
          "id": "election.settled.awaitingEpoch",
          "description": "The leader needs a quorum to establish its epoch, and voters may still change their votes.",
          "on": {
            "NOTIFICATION": [
              {
                "guard": "outvoted",
                "actions": [
                  "notification.answer",
                  "election.outvoted"
                ]
              },
              {
                "guard": "departs",
                "actions": [
                  "notification.answer"
                ]
              }
            ]
          }
        },
        "established": {
          "id": "election.settled.established",
          "description": "The leader's epoch is established. This server follows it or is the leader."
        }
      }
    }
  }
});
