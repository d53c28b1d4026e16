/** An axiom that is false of real logs or real quorums would make the proof worthless. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EMPTY, Histories } from "../../linearizability/refinement/abstract-state/histories.ts";
import {
  interpret,
  isIn,
  smallStructure,
} from "../../linearizability/refinement/abstract-state/interpretation.ts";
import { State } from "../../linearizability/refinement/abstract-state/state.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { isQuorum, type QuorumConfig } from "../../spec/quorum.ts";
import { makeZxid, type ServerId } from "../../spec/vocabulary.ts";
import { findViolation } from "./counterexample.ts";

const SERVERS = [1, 2, 3, 4, 5] as ServerId[];
const ZXIDS = [0, 1, 2].flatMap((epoch) => [1, 2].map((counter) => makeZxid(epoch, counter)));

/** Any ascending zxids, also with gaps, and with different txns under one zxid. */
const log = fc
  .subarray(ZXIDS)
  .chain((zxids) => fc.tuple(...zxids.map((zxid) => fc.tuple(fc.constant(zxid), fc.nat(1)))));
const logs = fc.array(log, { maxLength: 4 });

const majority = fc.record({ voters: fc.subarray(SERVERS, { minLength: 1 }) });
const hierarchy = fc
  .tuple(
    ...SERVERS.map((id) =>
      fc.record({ group: fc.nat(2), weight: fc.integer({ min: id === 1 ? 1 : 0, max: 3 }) }),
    ),
  )
  .map((of) => ({
    voters: SERVERS,
    groups: [0, 1, 2].map((group) => SERVERS.filter((id) => of[id - 1]!.group === group)),
    weights: Object.fromEntries(SERVERS.map((id) => [id, of[id - 1]!.weight])),
  }));

const config = fc.oneof(majority, hierarchy);

const add = (
  histories: Histories,
  txns: readonly (readonly [(typeof ZXIDS)[number], number])[],
): number => txns.reduce((before, txn) => histories.extend(before, ...txn), EMPTY);

test("the axioms hold for any logs with reconfigs, and for majorities, groups and weights", async () => {
  await fc.assert(
    fc.property(logs, fc.tuple(config, config), (all, configs: QuorumConfig[]) => {
      const histories = new Histories();
      for (const txns of all) add(histories, txns);

      const small = smallStructure([0, 1, 2]);
      const interpretation = interpret({
        ...small,
        servers: SERVERS,
        histories,
        isReconfig: (history) => histories.checksumOf(history) === 1,
        isQuorumOf: (reconfig, set) => isQuorum(configs[reconfig % 2]!, (id) => isIn(id, set)),
        domains: {
          ...small.domains,
          Servers: Array.from({ length: 2 ** SERVERS.length }, (_, bits) => bits << 1),
        },
      });

      expect(findViolation(new State(interpretation), PROTOCOL.axioms)).toBeNull();
    }),
  );
});

test("a numbered history is a prefix of another exactly if its txns are", async () => {
  await fc.assert(
    fc.property(logs, (all) => {
      const histories = new Histories();
      const lists = [0, ...ZXIDS].flatMap((_, length) => all.map((txns) => txns.slice(0, length)));
      for (const a of lists) {
        for (const b of lists) {
          expect(histories.isPrefix(add(histories, a), add(histories, b))).toBe(
            String(b.slice(0, a.length)) === String(a),
          );
        }
      }
    }),
  );
});
