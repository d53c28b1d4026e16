/** Every way in which the trees of three servers can part during three txns, of which each server has compared some. */
import { expect, test } from "vitest";
import { type Epoch, makeZxid, NO_ZXID, type ServerId, type Zxid } from "../vocabulary.ts";
import { type Comparison, divergenceOf } from "./divergence.ts";

const IDS = [1, 2, 3] as ServerId[];
const QUORUM = { voters: IDS };
const TXNS = [makeZxid(1 as Epoch, 1), makeZxid(1 as Epoch, 2), makeZxid(2 as Epoch, 1)];

interface Server {
  /** The digest after each txn. 0 is right. */
  readonly digests: readonly bigint[];
  /** The txns that it has applied itself. */
  readonly applied: readonly Zxid[];
}

const DIGESTS = ["000", "111", "222", "033", "044", "005", "006"].map((text) => [...text].map(BigInt));
const SERVERS: Server[] = DIGESTS.flatMap((digests) =>
  [0, 1, 2].flatMap((from) =>
    TXNS.slice(from).map((_, more) => ({ digests, applied: TXNS.slice(from, from + more + 1) })),
  ),
);

/** A leader that is none of the three, as for an observer. */
const FOURTH: Server = { digests: DIGESTS[1]!, applied: TXNS };

const digestAt = ({ digests }: Server, zxid: Zxid): bigint => digests[TXNS.indexOf(zxid)]!;

function comparisonOf(server: Server, leaders: readonly Server[]): Comparison {
  const agrees = (zxid: Zxid) => digestAt(server, zxid) === digestAt(leaders[TXNS.indexOf(zxid)]!, zxid);
  const agreed = server.applied.findLast(agrees) ?? NO_ZXID;
  const zxid = server.applied.find((one) => one > agreed);
  const dissent = zxid === undefined ? null : { zxid, digest: digestAt(server, zxid) };
  return { since: server.applied[0]!, agreed, dissent };
}

/** Each ensemble, with the verdict of its first server. */
function* verdicts() {
  for (const own of SERVERS)
    for (const [at, one] of SERVERS.entries())
      for (const other of SERVERS.slice(at))
        for (const first of [own, one, other, FOURTH])
          for (const second of [own, one, other]) {
            const leaders = [first, first, second];
            const peers = [one, other].map((peer, n) => ({ id: IDS[n + 1]!, ...comparisonOf(peer, leaders) }));
            const zxid = divergenceOf(QUORUM, comparisonOf(own, leaders), peers);
            yield { own, one, other, peers, hasOneLeader: first === second && first !== FOURTH, zxid };
          }
}

const textOf = (value: unknown) => JSON.stringify(value, (_, it) => (typeof it === "bigint" ? Number(it) : it));

test("a server gives up its tree only if a quorum had another one, and always if that quorum has compared all txns", () => {
  for (const verdict of verdicts()) {
    const { own, one, other, peers, hasOneLeader, zxid } = verdict;
    const isOutvotedAt = (at: Zxid): boolean =>
      [one, other].every(({ applied }) => applied.includes(at)) &&
      digestAt(one, at) === digestAt(other, at) &&
      digestAt(one, at) !== digestAt(own, at);
    const isQuorumDivided = (peers[0]!.dissent === null) !== (peers[1]!.dissent === null);
    const isPlain =
      hasOneLeader &&
      one.digests === other.digests &&
      [own, one, other].every(({ applied }) => applied.length === TXNS.length) &&
      isOutvotedAt(TXNS[2]!) &&
      !isOutvotedAt(TXNS[1]!);
    if (zxid === null ? isPlain : !isOutvotedAt(zxid) || isQuorumDivided) expect.fail(textOf(verdict));
  }
});
