/**
 * Connects one process of a standalone server to the refinement check. To the proof, that server is
 * an ensemble of one, and each of its processes leads a new epoch. Only the rules of sessions are
 * checked, so the abstract history has only the txns that create and close sessions, with zxids of
 * its own.
 */
import { committed, proposed } from "../../spec/proof/zab-state.ts";
import { makeZxid, type Zxid } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { decodeTxn, typeOfEntry } from "../../src/common/protocol/txn.ts";
import type { Histories } from "./abstract-state/histories.ts";
import { setOf } from "./abstract-state/interpretation.ts";
import { before } from "./intercept.ts";
import { LeaseMapping, type LeaseMappingOptions } from "./lease-mapping.ts";
import { MoveMapping } from "./move-mapping.ts";

/** What outlives the server's processes. */
export class StandaloneRecord {
  epoch = 0;

  /** The txns that are proposed and not committed, with their real zxids. */
  uncommitted: { readonly zxid: Zxid; readonly h: number }[] = [];

  /** The last txn that the server has applied. */
  lastApplied = 0;
}

export interface StandaloneOptions extends LeaseMappingOptions {
  readonly histories: Histories;
  readonly record: StandaloneRecord;
  isStopped(): boolean;
}

export class StandaloneProbe {
  readonly #options: StandaloneOptions;
  readonly #leases: LeaseMapping;
  readonly #moves: MoveMapping;

  /** The process must not have read its disk yet. */
  constructor(options: StandaloneOptions) {
    const { server, actor, record, isStopped } = options;
    this.#options = options;
    this.#leases = new LeaseMapping(options);
    this.#moves = new MoveMapping({
      ...options,
      epoch: () => record.epoch,
      tree: () => actor.get(committed, record.epoch),
    });

    server.trace.watchers.add((chart, _state, _content, event) => {
      if (chart !== "serving" || event.type !== "ROLE_STARTED" || isStopped()) return;
      this.#leads();
    });
    before(server.storage.log, "append", (zxid, entry) => {
      if (!isStopped()) this.#proposes(zxid, entry);
    });
    before(server.replica, "deliverTxn", ({ zxid }) => {
      if (!isStopped()) this.#commits(zxid);
    });

    const step = server.step.bind(server);
    server.step = (input, effects) => {
      const earlier = effects.length;
      step(input, effects);
      this.#leases.wrote(effects.slice(earlier));
      this.#moves.wrote(effects.slice(earlier));
    };
  }

  /** The server has recovered, and begins to serve. */
  #leads(): void {
    const { server, actor, record, sessions } = this.#options;
    const { id: s } = actor;
    const recovered = server.database.lastProcessedZxid;

    // The proof has no disk that loses what it has synced.
    if (recovered < record.lastApplied) sessions.stop();
    record.lastApplied = recovered;

    const survivors = record.uncommitted.splice(0).filter(({ zxid }) => zxid <= recovered);
    for (const { h } of survivors) actor.take("append", { s, g: h, h });

    const h = survivors.at(-1)?.h ?? actor.get(committed, record.epoch);
    const e = ++record.epoch;
    const q = setOf([s]);
    actor.take("acceptEpoch", { s, e });
    actor.take("win", { l: s, e, h, q, w: q });
    actor.take("lead", { l: s, e, h });
    actor.take("enterEpoch", { s, e });
    actor.take("ackNewLeader", { s, e });
    actor.take("establish", { l: s, e, q });
    actor.take("deliver", { s, e, h });

    this.#leases.serves(e, { isLeader: true });
    this.#leases.watchTracker();
  }

  #proposes(zxid: Zxid, entry: Buffer): void {
    const { actor, histories, record } = this.#options;
    const type = typeOfEntry(entry);
    if (type !== OpCode.createSession && type !== OpCode.closeSession) return;

    const { epoch: e, uncommitted } = record;
    const h = histories.extend(actor.get(proposed, e), makeZxid(e, histories.all.length));
    const txn = decodeTxn(entry);
    this.#moves.proposes(h, txn);
    this.#leases.proposes(txn);
    actor.take("propose", { l: actor.id, e, h });
    uncommitted.push({ zxid, h });
  }

  #commits(zxid: Zxid): void {
    const { actor, record } = this.#options;
    record.lastApplied = zxid;
    if (record.uncommitted[0]?.zxid !== zxid) return;

    const { h } = record.uncommitted.shift()!;
    const { id: s } = actor;
    const e = record.epoch;
    actor.take("append", { s, g: h, h });
    actor.take("ack", { s, e, h });
    actor.take("commit", { l: s, e, h, q: setOf([s]) });
    actor.take("deliver", { s, e, h });
  }
}
