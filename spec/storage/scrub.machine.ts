/**
 * Verification of the files while the server runs, so that damage is found before a restart needs them. The tree in
 * memory is a good copy, so no other server is needed. Source: TigerBeetle's scrubber; decision 14. Diagram: scrub.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { StorageFailure } from "./recovery-setup.ts";

export type ScrubEvent =
  | { readonly type: "RESTED" }
  | { readonly type: "FILES_WHOLE" }
  | { readonly type: "DAMAGE_FOUND"; readonly damage: StorageFailure }
  /** A new snapshot has every txn that was logged when the damage was found. */
  | { readonly type: "SNAPSHOT_COVERS" }
  | { readonly type: "FILES_SET_ASIDE" }
  /** The history is loaded again or replaced, or an operation has failed. The next round finds what remains. */
  | { readonly type: "INTERRUPTED" };

export type ScrubEffect =
  | { readonly type: "scrub.verify" }
  | { readonly type: "scrub.cover"; readonly damage: StorageFailure }
  | { readonly type: "scrub.setAside" };

export const scrubMachine = setup({
  types: { events: {} as ScrubEvent },
  actions: chartActions<ScrubEffect>(),
}).createMachine({
  id: "scrub",
  initial: "resting",
  states: {
    resting: { description: "A pause between two rounds.", on: { RESTED: "verifying" } },
    verifying: {
      description: "Reading snapshots and logs slowly, newest first, and checking their checksums.",
      entry: "scrub.verify",
      on: {
        FILES_WHOLE: "resting",
        DAMAGE_FOUND: {
          target: "covering",
          actions: { type: "scrub.cover", params: ({ event }) => ({ damage: event.damage }) },
        },
        INTERRUPTED: "resting",
      },
    },
    covering: {
      description: "Starting a new log and writing a snapshot, after which no recovery needs the damaged file.",
      on: { SNAPSHOT_COVERS: "settingAside", INTERRUPTED: "resting" },
    },
    settingAside: {
      description: "Renaming the damaged file and all older ones, so that those that remain have no gap.",
      entry: "scrub.setAside",
      on: { FILES_SET_ASIDE: "resting", INTERRUPTED: "resting" },
    },
  },
});
