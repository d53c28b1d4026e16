/**
 * Records what is committed in a run of whole servers, which no single server knows. It is a
 * "ghost": it only watches the servers' logs and trees, and the invariants read its `log` and
 * `epochs`. A txn counts as committed when a leader applies it, or establishes an epoch whose
 * history contains it.
 */
import type { CommittedTxn, ServiceView } from "../../../spec/invariants/service.invariants.ts";
import { epochOf, formatSessionId, type Zxid } from "../../../spec/vocabulary.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import { parseMembership, quorumOf } from "../../../src/server/config/ensemble/membership.ts";
import type { Server } from "../../../src/server/server.ts";

const KINDS: Readonly<Record<number, CommittedTxn["kind"]>> = {
  [OpCode.createSession]: "open",
  [OpCode.closeSession]: "close",
  [OpCode.error]: "error",
};

export class CommitGhost {
  /** The committed txns, in zxid order. */
  readonly log: CommittedTxn[] = [];
  /** The established epochs, each with its leader and its initial history. */
  readonly epochs: ServiceView["epochs"][number][] = [];

  /** Every txn that a server has passed to its log. */
  readonly #proposed = new Map<number, Txn>();
  readonly #committed: (txn: CommittedTxn) => void;
  readonly #isCommitted = new Set<number>();
  #voters: readonly number[];
  #lastEpoch = 0;

  /** The client's number of the request. To be replaced if clients repeat xids. */
  numberOf = (txn: Txn): number => txn.cxid;

  constructor(voters: readonly number[], committed: (txn: CommittedTxn) => void = () => {}) {
    this.#voters = voters;
    this.#committed = committed;
  }

  get committedZxid(): number {
    return Math.max(this.log.at(-1)?.zxid ?? 0, this.#lastEpoch * 2 ** 32);
  }

  /** To be called for each new process. */
  watch(server: Server): void {
    const { storage, replica } = server;
    const append = storage.log.append.bind(storage.log);
    storage.log.append = (zxid, entry) => {
      if (!this.#proposed.has(zxid)) this.#proposed.set(zxid, decodeTxn(Buffer.from(entry)));
      append(zxid, entry);
    };

    const deliverTxn = replica.deliverTxn.bind(replica);
    replica.deliverTxn = (txn, entry) => {
      this.stepped(server);
      if (leads(server)) this.#commit(txn.zxid, false);
      deliverTxn(txn, entry);
    };
  }

  /** To be called after each step of a server. */
  stepped(server: Server): void {
    const { serverId } = server.config;
    if (!leads(server)) return;

    const epoch = server.member.peer.context.newEpoch;
    if (this.epochs.findLast((known) => known.epoch === epoch) !== undefined) return;

    const history = this.#historyUpTo(server.database.lastProcessedZxid);
    this.epochs.push({ epoch, leader: serverId, history });
    this.#lastEpoch = Math.max(this.#lastEpoch, epoch);
    for (const zxid of history) this.#commit(zxid, true);
  }

  /**
   * The zxids of the history that ends with `last`: its epoch's initial history, then that epoch's
   * txns.
   */
  #historyUpTo(last: Zxid): number[] {
    const before = this.epochs.find(({ epoch }) => epoch === epochOf(last))?.history ?? [];
    const own: number[] = [];
    for (let zxid = last as number; this.#proposed.has(zxid); zxid--) own.push(zxid);
    return [...before, ...own.reverse()];
  }

  /** `isInherited`: the txn is committed as part of a later epoch's initial history. */
  #commit(zxid: number, isInherited: boolean): void {
    if (this.#isCommitted.has(zxid)) return;
    this.#isCommitted.add(zxid);

    // A reconfig itself is recorded with the voters before it.
    const proposed = this.#proposed.get(zxid)!;
    const { sessionId, body } = proposed;
    const voters = this.#voters;
    const isReconfig = body.type === OpCode.reconfig;
    if (isReconfig) this.#voters = quorumOf(parseMembership(String(body.data))!).voters;

    const txn: CommittedTxn = {
      zxid,
      session: formatSessionId(sessionId),
      cxid: this.numberOf(proposed),
      kind: KINDS[body.type] ?? "write",
      path: "path" in body ? body.path : "",
      ephemeral: "ephemeral" in body && body.ephemeral,
      isInherited,
      isReconfig,
      voters,
    };

    this.log.splice(this.log.findLastIndex((known) => known.zxid < zxid) + 1, 0, txn);
    this.#committed(txn);
  }
}

export const leads = (server: Server): boolean => server.member.peer.matches("leading.broadcast");

/** Whether the server observes if and only if its configuration lists it as an observer. */
export const hasListedRole = ({ member, config }: Server): boolean =>
  member.peer.matches("observing") ===
  member.membership.current.servers.some(
    ({ id, kind }) => id === config.serverId && kind === "observer",
  );
