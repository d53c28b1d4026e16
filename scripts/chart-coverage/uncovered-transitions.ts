/**
 * Transitions that neither runs, generated tests, the model checker nor walks take, with the reason: chart → transition
 * → reason.
 */
export const UNFIRED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  peer: {
    "leading.discovery.awaitingFollowers always#0":
      "after 2 097 151 epochs; spec/peer/peer.test.ts takes it with such an epoch",
  },
  "learner-handler": {
    "awaitingNewLeaderAck ACK#2":
      "every zxid satisfies one of the two guards before it, as long as they are right: there so that a wrong one is noticed",
  },
  "server-connection": {
    "established OVERFLOWED#0":
      "after 16 MiB of events that nobody reads; src/server/requests/scheduler/limits.test.ts writes them",
  },
};
