import { createMachine } from "xstate";

export default createMachine({
  "id": "recovery",
  "initial": "settling",
  "on": {
    "DISK_FAILED": [
      {
        "target": "#recovery.failed.disk"
      }
    ]
  },
  "states": {
    "settling": {
      "id": "recovery.settling",
      "description": "Waiting until pending writes are complete, so that they do not interfere with recovery.",
      "entry": [
        "recovery.settle"
      ],
      "on": {
        "WRITES_SETTLED": [
          {
            "target": "#recovery.listing"
          }
        ]
      }
    },
    "listing": {
      "id": "recovery.listing",
      "description": "Listing snapshots and logs.",
      "entry": [
        "recovery.list"
      ],
      "on": {
        "LISTED": [
          {
            "target": "#recovery.history"
          }
        ],
        "DATA_REFUSED": [
          {
            "target": "#recovery.failed.layout"
          }
        ]
      }
    },
    "history": {
      "id": "recovery.history",
      "description": "Building the tree from the newest usable snapshot and the logs after it.",
      "initial": "choosing",
      "on": {
        "DATA_REFUSED": [
          {
            "target": "#recovery.history.doubting"
          }
        ],
        "DISK_FAILED": [
          {
            "target": "#recovery.history.doubting",
            "guard": "unreadableFile"
          }
        ]
      },
      "states": {
        "choosing": {
          "id": "recovery.history.choosing",
          "description": "Selecting the newest snapshot that was not tried yet. Only a new directory has none.",
          "always": [
            {
              "target": "#recovery.history.doubting",
              "guard": "damaged"
            },
            {
              "target": "#recovery.history.inspecting",
              "guard": "hasCandidate"
            },
            {
              "target": "#recovery.history.doubting",
              "guard": "mustHaveSnapshot"
            },
            {
              "target": "#recovery.history.probing",
              "guard": "hasLogs"
            },
            {
              "target": "#recovery.history.fresh"
            }
          ]
        },
        "inspecting": {
          "id": "recovery.history.inspecting",
          "description": "Checking the end of the file first, because an interrupted write leaves an incomplete snapshot.",
          "entry": [
            "recovery.inspectSnapshot"
          ],
          "on": {
            "SNAPSHOT_WHOLE": [
              {
                "target": "#recovery.history.loading"
              }
            ],
            "SNAPSHOT_UNUSABLE": [
              {
                "target": "#recovery.history.choosing"
              }
            ]
          }
        },
        "loading": {
          "id": "recovery.history.loading",
          "description": "Loading the snapshot into an empty database. The checksums at its end decide whether it is valid.",
          "entry": [
            "recovery.loadSnapshot"
          ],
          "on": {
            "SNAPSHOT_LOADED": [
              {
                "target": "#recovery.history.replaying"
              }
            ],
            "SNAPSHOT_UNUSABLE": [
              {
                "target": "#recovery.history.choosing"
              }
            ]
          }
        },
        "probing": {
          "id": "recovery.history.probing",
          "description": "There are logs but no snapshot. This is only acceptable if the logs contain no txns.",
          "entry": [
            "recovery.probeLogs"
          ],
          "on": {
            "LOGS_EMPTY": [
              {
                "target": "#recovery.history.fresh"
              }
            ],
            "LOGS_HOLD_TXNS": [
              {
                "target": "#recovery.history.replaying",
                "guard": "trustsLogsAlone",
                "actions": [
                  "recovery.startEmpty"
                ]
              },
              {
                "target": "#recovery.history.doubting"
              }
            ]
          }
        },
        "fresh": {
          "id": "recovery.history.fresh",
          "description": "The directory is empty: either the server is new, or it has lost its data.",
          "always": [
            {
              "target": "#recovery.history.replaying",
              "guard": "mayStartEmpty",
              "actions": [
                "recovery.startEmpty"
              ]
            },
            {
              "target": "#recovery.history.replaying",
              "actions": [
                "recovery.startEmpty"
              ]
            }
          ]
        },
        "replaying": {
          "id": "recovery.history.replaying",
          "description": "Applying all txns after the snapshot, in zxid order and without gaps, up to the end or to the zxid of TRUNC.",
          "entry": [
            "recovery.replay"
          ],
          "on": {
            "REPLAYED": [
              {
                "target": "#recovery.history.doubting",
                "guard": "logTooShort"
              },
              {
                "target": "#recovery.epochs",
                "guard": "keepsEpochs"
              },
              {
                "target": "#recovery.cutting"
              }
            ]
          }
        },
        "doubting": {
          "id": "recovery.history.doubting",
          "description": "No snapshot can be loaded, or the log is damaged. Only other servers can replace that.",
          "always": [
            {
              "target": "#recovery.epochs",
              "guard": "mayRepair"
            },
            {
              "target": "#recovery.failed.history"
            }
          ]
        }
      }
    },
    "epochs": {
      "id": "recovery.epochs",
      "description": "Reading and checking the epochs that this server has accepted (acceptedEpoch) and followed (currentEpoch).",
      "initial": "reading",
      "states": {
        "reading": {
          "id": "recovery.epochs.reading",
          "description": "Reading both files and temporary files of interrupted renames.",
          "entry": [
            "recovery.readEpochs"
          ],
          "on": {
            "EPOCHS_READ": [
              {
                "target": "#recovery.epochs.judging"
              }
            ],
            "DATA_REFUSED": [
              {
                "target": "#recovery.failed.epochs"
              }
            ]
          }
        },
        "judging": {
          "id": "recovery.epochs.judging",
          "description": "Checking that epoch of the last txn <= currentEpoch <= acceptedEpoch, unless a crash explains a difference.",
          "always": [
            {
              "target": "#recovery.damaged",
              "guard": "unfinishedRepair"
            },
            {
              "target": "#recovery.damaged",
              "guard": "damaged"
            },
            {
              "target": "#recovery.damaged",
              "guard": "currentImpossible"
            },
            {
              "target": "#recovery.failed.epochs",
              "guard": "logUnexplained"
            },
            {
              "target": "#recovery.failed.epochs",
              "guard": "acceptedBehind"
            },
            {
              "target": "#recovery.cutting"
            }
          ]
        }
      }
    },
    "damaged": {
      "id": "recovery.damaged",
      "description": "The history is lost: the server may have acknowledged txns that it no longer has.",
      "initial": "deciding",
      "states": {
        "deciding": {
          "id": "recovery.damaged.deciding",
          "description": "A repair needs other servers that have the history, and the epoch that this one has promised.",
          "always": [
            {
              "target": "#recovery.failed.history",
              "guard": "beyondRepair"
            },
            {
              "target": "#recovery.damaged.revoking",
              "guard": "setsAside",
              "actions": [
                "recovery.startEmpty"
              ]
            },
            {
              "target": "#recovery.ready",
              "actions": [
                "recovery.startEmpty"
              ]
            }
          ]
        },
        "revoking": {
          "id": "recovery.damaged.revoking",
          "description": "Storing that this server has no vote. What remains of its files could look like a history.",
          "entry": [
            "recovery.revokeVote"
          ],
          "on": {
            "EPOCH_WRITTEN": [
              {
                "target": "#recovery.damaged.settingAside"
              }
            ]
          }
        },
        "settingAside": {
          "id": "recovery.damaged.settingAside",
          "description": "Renaming all snapshots and logs. Nothing is deleted.",
          "entry": [
            "recovery.setAside"
          ],
          "on": {
            "FILES_SET_ASIDE": [
              {
                "target": "#recovery.promising"
              }
            ]
          }
        }
      }
    },
    "cutting": {
      "id": "recovery.cutting",
      "description": "All data is valid. Newer snapshots, later logs and an incomplete last record are removed one after the other.",
      "always": [
        {
          "target": "#recovery.removing",
          "guard": "hasCut"
        },
        {
          "target": "#recovery.creating",
          "guard": "needsSnapshot"
        },
        {
          "target": "#recovery.promising",
          "guard": "keepsEpochs"
        },
        {
          "target": "#recovery.ready"
        }
      ]
    },
    "removing": {
      "id": "recovery.removing",
      "description": "Removing one of them.",
      "entry": [
        "recovery.cut"
      ],
      "on": {
        "CUT_MADE": [
          {
            "target": "#recovery.cutting"
          }
        ]
      }
    },
    "creating": {
      "id": "recovery.creating",
      "description": "Writing the first snapshot of a new directory. Later starts need it to know that the logs are complete.",
      "entry": [
        "recovery.createSnapshot"
      ],
      "on": {
        "SNAPSHOT_CREATED": [
          {
            "target": "#recovery.cutting"
          }
        ]
      }
    },
    "promising": {
      "id": "recovery.promising",
      "description": "Writing epoch files that are missing or too low. An epoch never decreases.",
      "initial": "checking",
      "states": {
        "checking": {
          "id": "recovery.promising.checking",
          "description": "Checking whether an epoch file must be written.",
          "always": [
            {
              "target": "#recovery.promising.writingCurrent",
              "guard": "currentDue"
            },
            {
              "target": "#recovery.promising.writingAccepted",
              "guard": "acceptedDue"
            },
            {
              "target": "#recovery.promising.tidying",
              "guard": "leftUnfinished"
            },
            {
              "target": "#recovery.ready"
            }
          ]
        },
        "writingCurrent": {
          "id": "recovery.promising.writingCurrent",
          "description": "Needed for a formerly standalone directory, or after a crash between the synced txns and currentEpoch.",
          "entry": [
            "recovery.writeEpoch"
          ],
          "on": {
            "EPOCH_WRITTEN": [
              {
                "target": "#recovery.promising.checking"
              }
            ]
          }
        },
        "writingAccepted": {
          "id": "recovery.promising.writingAccepted",
          "description": "Needed for a formerly standalone directory, or if acceptedEpoch and its copy differ.",
          "entry": [
            "recovery.writeEpoch"
          ],
          "on": {
            "EPOCH_WRITTEN": [
              {
                "target": "#recovery.promising.checking"
              }
            ]
          }
        },
        "tidying": {
          "id": "recovery.promising.tidying",
          "description": "currentEpoch is stored, so the temporary file of its last write is removed.",
          "entry": [
            "recovery.cut"
          ],
          "on": {
            "CUT_MADE": [
              {
                "target": "#recovery.ready"
              }
            ]
          }
        }
      }
    },
    "ready": {
      "id": "recovery.ready",
      "description": "Database, log and epochs agree with the disk. A damaged server has an empty database and no vote.",
      "type": "final",
      "entry": [
        "recovery.recovered"
      ]
    },
    "failed": {
      "id": "recovery.failed",
      "description": "The server does not start, because its data may be wrong.",
      "initial": "disk",
      "entry": [
        "recovery.failed"
      ],
      "states": {
        "disk": {
          "id": "recovery.failed.disk",
          "description": "An operation failed: EIO, ENOSPC, EACCES.",
          "type": "final"
        },
        "layout": {
          "id": "recovery.failed.layout",
          "description": "Files are in the wrong directory.",
          "type": "final"
        },
        "history": {
          "id": "recovery.failed.history",
          "description": "Files are damaged, and other servers cannot replace them.",
          "type": "final"
        },
        "epochs": {
          "id": "recovery.failed.epochs",
          "description": "The epoch files contradict each other or the log.",
          "type": "final"
        }
      }
    }
  }
});
