/**
 * Mutants of the joined model, which runs elections and Zab together: wrong or missing
 * notifications from a server to its election. The other models cannot find these bugs. In the Zab
 * model an oracle reads the servers' states directly, and the election model sends the
 * notifications itself.
 *
 * `killer` is the property that must detect a mutant, and `depth` the length of the shortest
 * counterexample.
 */

import { peerMachine } from "../../spec/peer/peer.machine.ts";
import type { PeerContext } from "../../spec/peer/setup.ts";
import { ZERO_ZXID } from "../../spec/vocabulary.ts";
import type { Mutant } from "../checker/search.ts";
import { type JoinedBounds, joinedBoundsText, joinedModel } from "../models/joined/joined-model.ts";
import { CRASH, LATE, START } from "../models/joined/joined-searches.ts";
import { Member, PRODUCTION, type ZabParts } from "../models/zab/server/member.ts";
import type { ServerOutput } from "../models/zab/server/outputs.ts";
import { changed } from "./chart-variants.ts";

interface JoinedMutant {
  readonly story: string;
  readonly parts: Partial<ZabParts>;
  readonly bounds: JoinedBounds;
  readonly killer: string;
  readonly depth: number;
}

/** A peer chart that reports another vote to its election. */
function votingWith(
  vote: (context: PeerContext) => Pick<PeerContext, "currentEpoch" | "lastZxid">,
): Partial<ZabParts> {
  const peer = changed(peerMachine, {
    looking: (node) => {
      const [forget] = node.entry as unknown[];
      const params = ({ context }: { readonly context: PeerContext }) => {
        const { currentEpoch, lastZxid } = vote(context);
        return { zxid: lastZxid, currentEpoch };
      };
      node.entry = [forget, { type: "election.start", params }];
    },
  });
  return { peer };
}

/** A server whose election does not receive the outputs for which `isLost` holds. */
function withoutOutputs(
  isLost: (output: ServerOutput, member: Member) => boolean,
): Partial<ZabParts> {
  return {
    Member: class extends Member {
      override out(output: ServerOutput): void {
        if (!isLost(output, this)) super.out(output);
      }
    },
  };
}

function mutant(name: string, { parts, bounds, ...known }: JoinedMutant): Mutant {
  const load = async () =>
    joinedModel({ bounds, parts: { ...PRODUCTION, ...parts }, goals: [], only: known.killer });
  return { name, bounds: joinedBoundsText(bounds), load, ...known };
}

export const JOINED_PARTS = {
  promised: votingWith(({ acceptedEpoch, lastZxid }) => ({
    currentEpoch: acceptedEpoch,
    lastZxid,
  })),
  empty: votingWith(({ currentEpoch }) => ({ currentEpoch, lastZxid: ZERO_ZXID })),
  leaderSilent: withoutOutputs(
    ({ type }, member) => type === "serves" && member.peer.chart.matches("leading"),
  ),
  stays: withoutOutputs(({ type }) => type === "looks"),
} satisfies Record<string, Partial<ZabParts>>;

export const JOINED_MUTANTS: readonly Mutant[] = [
  mutant("joined: a server votes with its accepted epoch", {
    story:
      "A server votes with its accepted epoch instead of the epoch of its history, " +
      "so the server that accepted an epoch last wins, whatever its log contains. " +
      "Discovery rejects such a leader, and the next election elects it again.",
    parts: JOINED_PARTS.promised,
    bounds: CRASH,
    killer: "E3 ElectedIsMostRecent",
    depth: 18,
  }),
  mutant("joined: a vote lacks the last zxid", {
    story: "The vote lacks the last zxid: within an epoch the server with the highest id wins.",
    parts: JOINED_PARTS.empty,
    bounds: CRASH,
    killer: "E3 ElectedIsMostRecent",
    depth: 8,
  }),
  mutant("joined: a leader answers with its election's epoch", {
    story:
      "The leader still answers with the vote that elected it. " +
      "Together with the answers of its followers this is no quorum.",
    parts: JOINED_PARTS.leaderSilent,
    bounds: LATE,
    killer: "L1 AllServersConverge",
    depth: 17,
  }),
  mutant("joined: a server keeps its vote after its role has ended", {
    story:
      "A server that has given up its role does not start a new election. " +
      "Its old vote misleads servers that ask for it.",
    parts: JOINED_PARTS.stays,
    bounds: START,
    killer: "L1 AllServersConverge",
    depth: 8,
  }),
];
