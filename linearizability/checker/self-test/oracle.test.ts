/**
 * Many small histories, each judged by both algorithms and by a third that tries every order
 * (oracle.ts). About half are invalid, and many others look invalid but are not. `describeSmall`
 * prints the history of a failing seed.
 */
import { expect, test } from "vitest";
import type { Line } from "../../history/format.ts";
import type { History } from "../../history/history.ts";
import { historyOf } from "../../history/read-history.ts";
import { checkHistory } from "../check-history.ts";
import { describeOp } from "../findings/describe.ts";
import { partition } from "../search/partitions.ts";
import { checkBySearch } from "../search/search.ts";
import { serverLogOf } from "../zxid-check/logs/server-log.ts";
import { hasOrder, hasZxidOrder } from "./oracle.ts";
import { type SmallHistory, smallHistory } from "./small-histories.ts";
import { logOf } from "./txns.ts";

const HISTORIES = Number(process.env["SMALL_HISTORIES"] ?? 20_000);
const SEED = Number(process.env["TEST_SEED"] ?? 1);
const TICK_MS = 1000;
const BLACK_BOX = { logs: null, tickTimeMs: TICK_MS };

interface Counted {
  legal: number;
  /** Number of histories without any valid order. */
  illegal: number;
  /** Number of histories that have a valid order, but not the one of their zxids. */
  wrongZxids: number;
  /** Number of histories that, without logs, only the oracle rejects. */
  missed: number;
}

test("for many small histories, both checkers agree with a search of all orders", () => {
  const counted: Counted = { legal: 0, illegal: 0, wrongZxids: 0, missed: 0 };

  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const small = smallHistory(seed);
    const history = historyOf(small.lines.map(unintroduced));
    const disagreement = compare(small, history, counted);
    if (disagreement !== null) {
      expect.fail(`seed ${seed}: ${disagreement}\n${describeSmall(history)}`);
    }
  }

  expect(counted.legal).toBeGreaterThan(HISTORIES * 0.4);
  expect(counted.illegal + counted.wrongZxids).toBeGreaterThan(HISTORIES * 0.4);
  // Without logs, uncertain changes after lost answers are not checked for a free zxid
  // (docs/reference/checker-rules.md).
  expect(counted.missed).toBeLessThan(HISTORIES * 0.0015);
});

/**
 * Resets the last seen zxid that a client reported to a new server, since the alterations do not
 * update it.
 */
function unintroduced(line: Line): Line {
  if (line.kind !== "conn") return line;
  const { lastZxidSeen: _, ...rest } = line;
  return rest;
}

/** null if all agree. */
function compare(small: SmallHistory, history: History, counted: Counted): string | null {
  const search = checkHistory(history, { ...BLACK_BOX, only: "search" }).search!.result;
  // Each partition is searched alone, which is equivalent to searching all at once, except for
  // reads of other znodes.
  const parts = partition(history).every(({ ops }) => hasOrder(history, ops));
  const ofParts = checkBySearch(history, { merges: false }).result;
  if ((ofParts === "valid") !== parts) {
    return `the search says ${ofParts}; every order of each part: ${parts}`;
  }
  const ordered = hasOrder(history);
  if ((search === "valid") !== ordered) {
    return `the search says ${search}; every order of the whole: ${ordered}`;
  }
  if (ordered && !parts) return "there is an order of all operations, but not of a part of them";

  const logs = [serverLogOf(1, [logOf(small.txns)])];
  const logged = hasZxidOrder(history, fatesOf(small, history));
  const white = checkHistory(history, { logs, tickTimeMs: TICK_MS, only: "zxids" });
  // The invariants of rule 11 demand more than an order, which is all that the oracle looks for.
  const isOrdered =
    white.doubts.length === 0 && white.violations.every(({ rule }) => rule === "11 invariants");
  if (isOrdered !== logged) {
    return `with logs the zxid check says ${white.verdict}; the oracle ${logged}`;
  }

  const traced = hasZxidOrder(history, null);
  const black = checkHistory(history, { ...BLACK_BOX, only: "zxids" });
  const both = black.verdict === "valid" && search === "valid";

  if (!both && traced) {
    const summary = black.violations[0]?.summary;
    return `without logs the checkers refuse what the oracle takes: ${summary}`;
  }
  if (logged && !traced) return "with logs the oracle takes what it refuses without";
  if (traced && !ordered) return "the zxids fit, but no order";
  if (!small.altered && !logged) return "it was legal when it was made";

  if (logged) {
    counted.legal++;
  } else if (ordered) {
    counted.wrongZxids++;
  } else {
    counted.illegal++;
  }
  if (both && !traced) counted.missed++;
  return null;
}

/** Positions of writes in the leader's order, by operation. */
function fatesOf({ txns }: SmallHistory, { operations }: History): Map<number, number> {
  const fates = new Map<number, number>();
  for (const { sessionId, cxid, zxid } of txns) {
    const session = operations.sessions.indexOf(sessionId);
    for (let i = 0; i < operations.count; i++) {
      if (operations.session[i] === session && operations.xid[i] === cxid) fates.set(i, zxid);
    }
  }
  return fates;
}

function describeSmall({ operations }: History): string {
  return Array.from({ length: operations.count }, (_, i) => {
    const { invoked, completed, zxid } = operations;
    return `  ${invoked[i]}–${completed[i]} µs, zxid ${zxid[i]}: ${describeOp(operations, i)}`;
  }).join("\n");
}
