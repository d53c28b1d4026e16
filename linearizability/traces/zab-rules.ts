/**
 * The part of the trace check (life.ts) that does not trust the charts. A chart with a bug accepts
 * its own traces, and a mistake in Zab reaches a client only after a rare sequence of failures. So
 * these rules compare what a server says with what its disk holds and what its followers have said
 * (Junqueira, Reed and Serafini, "Zab", DSN 2011, section IV).
 */
import { isQuorum, type QuorumConfig } from "../../spec/quorum.ts";
import { epochOf, formatZxid, NO_ZXID, type ServerId, type Zxid } from "../../spec/vocabulary.ts";
import type { LogPosition } from "./log-position.ts";
import type { Refuse } from "./violation.ts";

export class ZabRules {
  /** The contents of the two files on the disk. */
  readonly epochs = { acceptedEpoch: -1, currentEpoch: -1 };

  /** The highest zxid that each learner has acknowledged. Zxids grow from one epoch to the next. */
  readonly #acked = new Map<ServerId, Zxid>();

  readonly #self: ServerId;
  readonly #disk: LogPosition;
  readonly #refuse: Refuse;

  constructor(self: ServerId, disk: LogPosition, refuse: Refuse) {
    this.#self = self;
    this.#disk = disk;
    this.#refuse = refuse;
  }

  /** An election begins, in which the server will vote for itself with this history. */
  votes(currentEpoch: number, zxid: Zxid): void {
    this.#mustBeStored("currentEpoch", currentEpoch, "the server votes");

    // A server that has lost its history votes without a zxid.
    const { lastLogged } = this.#disk;
    if (zxid === NO_ZXID || zxid === lastLogged) return;
    this.#refuse(
      "says-what-it-has",
      `the server votes with the zxid ${formatZxid(zxid)}`,
      `${formatZxid(lastLogged)}, the last one in its log`,
    );
  }

  /** The server sends ACKEPOCH to a leader that has proposed this epoch. */
  promises(epoch: number): void {
    this.#mustBeStored("acceptedEpoch", epoch, "ACKEPOCH is sent");
  }

  /** The server acknowledges the NEWLEADER with this zxid. */
  acceptsHistory(zxid: Zxid): void {
    this.#mustBeStored("currentEpoch", epochOf(zxid), "NEWLEADER is acknowledged");
  }

  /** A learner of this server has acknowledged the txns up to this zxid. */
  acked(learner: ServerId, zxid: Zxid): void {
    if (zxid > (this.#acked.get(learner) ?? NO_ZXID)) this.#acked.set(learner, zxid);
  }

  /** The server, as the leader, commits a txn that it has proposed. */
  commits(zxid: Zxid, quorum: QuorumConfig): void {
    const hasLogged = (id: ServerId) =>
      (id === this.#self ? this.#disk.durable : (this.#acked.get(id) ?? NO_ZXID)) >= zxid;

    // A reconfig may be proposed between a commit and its line in the trace, so only the old
    // configuration of a joint one is certain to have been asked.
    if (isQuorum({ ...quorum, also: [] }, hasLogged)) return;

    const holders = quorum.voters.filter(hasLogged);
    this.#refuse(
      "quorum",
      `the leader commits ${formatZxid(zxid)}, which ` +
        (holders.length === 0 ? "no server has" : `only server ${holders.join(" and ")} has`) +
        " acknowledged",
      `acknowledgements from a quorum of the servers ${quorum.voters.join(", ")}`,
    );
  }

  #mustBeStored(file: "acceptedEpoch" | "currentEpoch", epoch: number, what: string): void {
    if (epoch === this.epochs[file]) return;
    this.#refuse(
      "says-what-it-has",
      `${what} with the epoch ${epoch}`,
      `the epoch in its file ${file}, which is ${this.epochs[file]}`,
    );
  }
}
