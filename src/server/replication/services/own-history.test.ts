import { expect, test } from "vitest";
import type { Origin, Relation } from "../../../../spec/ensemble/histories.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { RecoveredFact } from "../../persistence/storage-facts.ts";
import { Database } from "../../tree/database.ts";
import { OwnHistory, type OwnHistoryOptions } from "./own-history.ts";
import type { IntroducedLearner } from "./role-services.ts";

const IDENTITY = { id: "00000000000000ab", proposedIn: null };

/** A learner of an ensemble with an id, none of whose txns this server can look up. */
const LEARNER = {
  identity: IDENTITY,
  historyEnd: { origin: "ensemble", lastTxn: null, lastChange: null },
} as unknown as IntroducedLearner;

type Happening = "gets an id" | "recovers" | "is accepted";

test.for<[Happening[], Relation]>([
  [["gets an id", "recovers"], "shared"],
  [["gets an id", "recovers", "recovers"], "shared"],
  [["recovers"], "unproven"],
  [["recovers", "gets an id"], "unproven"],
  [["recovers", "gets an id", "recovers"], "unproven"],
  [["recovers", "gets an id", "is accepted"], "shared"],
])("for a server that %s, the history of a learner is %s", ([happenings, expected]) => {
  const epochs = { identity: null as typeof IDENTITY | null };
  const options = { config: { standalone: false }, storage: { epochs } };
  const history = new OwnHistory(options as unknown as OwnHistoryOptions);

  for (const happening of happenings) {
    if (happening === "gets an id") epochs.identity = IDENTITY;
    if (happening === "recovers") history.recovered({ lastZxid: 5 } as RecoveredFact);
    if (happening === "is accepted") history.accepted();
  }

  const relations: Relation[] = [];
  history.compare(LEARNER, (relation) => relations.push(relation));
  expect(relations).toEqual([expected]);
});

test.for([
  { isCertain: true, finding: "has another history" },
  { isCertain: false, finding: "may well have the same data" },
])("the refusal of a leader says only what is known: $finding", ({ isCertain, finding }) => {
  const messages: string[] = [];
  const history = new OwnHistory({
    config: { initLimitTicks: 10, tickTimeMs: 2000 },
    environment: { monotonicMs: () => 0 },
    logger: ({ message }: { message: string }) => messages.push(message),
  } as unknown as OwnHistoryOptions);

  history.avoid(2 as ServerId, { after: null, upTo: 17 as Zxid, isCertain });
  expect(messages).toEqual([expect.stringContaining(finding)]);
  expect(messages[0]!.includes("rejoin")).toBe(isCertain);
});

/** The server has the id 1. */
test.for<[earlierVoters: number[], voters: number[], origin: Origin]>([
  [[1], [1, 2, 3], "standalone"],
  [[9], [1, 2, 3], "standalone"],
  [[1], [1], "ensemble"],
  [[2], [1, 2], "ensemble"],
  [[2], [2], "ensemble"],
  [[1, 9], [1, 2, 3], "ensemble"],
])("files of the voters %j, among the voters %j, have the origin %s", ([earlier, now, origin]) => {
  const servers = now.map((id) => ({ id, kind: "participant" }));
  const history = new OwnHistory({
    config: { standalone: false, serverId: 1, servers },
    storage: { epochs: { identity: null } },
    replica: { database: new Database() },
  } as unknown as OwnHistoryOptions);

  const epochMetadata = JSON.stringify([{ voters: earlier }]);
  history.recovered({ lastZxid: 5, epochMetadata } as RecoveredFact);
  expect(history.end.origin).toBe(origin);

  const relations: Relation[] = [];
  const formerObserver = { ...LEARNER, identity: null };
  history.compare(formerObserver, (relation) => relations.push(relation));
  expect(relations).toEqual(["shared"]);

  history.accepted();
  expect(history.end.origin).toBe("ensemble");
});
