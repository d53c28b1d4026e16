/**
 * A server's *standing*: where its history comes from, and so what that history is worth in an
 * ensemble. The table in standing.ts has a row for each state (docs/design/lineage.md).
 *
 * The chart is compiled to a table. An event that a state does not list changes nothing. Diagram:
 * docs/charts/standing.svg.
 */
import { setup } from "xstate";
import { type Epoch, NO_EPOCH } from "../vocabulary.ts";
import type { Origin } from "./histories.ts";

/** What an operator has said with a file in dataDir. The server removes it when it starts. */
export type Declaration = "initialize" | "force-new-ensemble";

export type StandingEvent =
  /** The disk has been read. */
  | {
      readonly type: "RECOVERED";
      readonly currentEpoch: Epoch;
      readonly origin: Origin;
      readonly declaration: Declaration | null;
      /** Whether the files were written with a single voter, and zoo.cfg names other ones. */
      readonly hadOneVoter: boolean;
      /** Whether the id of the ensemble is only proposed. */
      readonly isIdPending: boolean;
    }
  /** A leader's tree has replaced this server's. */
  | { readonly type: "TREE_REPLACED" }
  /** This server leads, and stores its new epoch. No quorum has that epoch yet. */
  | { readonly type: "EPOCH_BEGUN" }
  /** This server stores a leader's epoch and whole history, or a quorum has stored this one's. */
  | { readonly type: "ACCEPTED" };

type Recovered = Extract<StandingEvent, { type: "RECOVERED" }>;

const onDisk =
  (holds: (found: Recovered) => boolean) =>
  ({ event }: { event: StandingEvent }): boolean =>
    event.type === "RECOVERED" && holds(event);

export const standingMachine = setup({
  types: { events: {} as StandingEvent },
  guards: {
    hasNoVote: onDisk(({ currentEpoch }) => currentEpoch === NO_EPOCH),
    isRestored: onDisk(({ origin }) => origin === "restored"),
    isForced: onDisk(({ declaration }) => declaration === "force-new-ensemble"),
    ranStandalone: onDisk(({ origin }) => origin === "standalone"),
    isDeclaredNew: onDisk((found) => found.currentEpoch === 0 && found.declaration !== null),
    hasNoEpoch: onDisk(({ currentEpoch }) => currentEpoch === 0),
    hadOneVoter: onDisk(({ hadOneVoter }) => hadOneVoter),
    isIdPending: onDisk(({ isIdPending }) => isIdPending),
  },
}).createMachine({
  id: "standing",
  initial: "empty",
  on: {
    RECOVERED: [
      { guard: "hasNoVote", target: ".lost" },
      { guard: "isRestored", target: ".restored" },
      { guard: "isForced", target: ".forced" },
      { guard: "ranStandalone", target: ".ranAlone" },
      { guard: "isDeclaredNew", target: ".declaredNew" },
      { guard: "hasNoEpoch", target: ".empty" },
      { guard: "hadOneVoter", target: ".onlyVoter" },
      { guard: "isIdPending", target: ".unconfirmed" },
      { target: ".member" },
    ],
    ACCEPTED: ".member",
  },
  states: {
    empty: {
      description:
        "The server has never stored a leader's whole history, or has lost its disk since. " +
        "It cannot know which.",
      on: { EPOCH_BEGUN: "unconfirmed" },
    },

    declaredNew: {
      description: "The server is empty, and its operator has created the file `initialize`.",
      on: { EPOCH_BEGUN: "unconfirmed" },
    },

    forced: {
      description: "The operator has given up the writes that only other servers have.",
      on: { EPOCH_BEGUN: "unconfirmed" },
    },

    ranAlone: {
      description: "The server has written the end of its history as a standalone server.",
      on: { EPOCH_BEGUN: "unconfirmed", TREE_REPLACED: "empty" },
    },

    restored: {
      description: "The history comes from `restore`, `salvage` or `cut`.",
      on: { EPOCH_BEGUN: "unconfirmed", TREE_REPLACED: "empty" },
    },

    onlyVoter: {
      description: "The history is that of an ensemble of one, which now has other voters.",
      on: { TREE_REPLACED: "member" },
    },

    unconfirmed: {
      description: "The server has an epoch, but does not know whether a quorum has it too.",
      on: { TREE_REPLACED: "member" },
    },

    member: { description: "The history is the ensemble's, although it may be behind." },

    lost: {
      description:
        "The files are corrupt, or the server is empty and db.autocreate is false. " +
        "It waits for a leader's history.",
    },
  },
});
