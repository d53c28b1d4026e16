/**
 * The part of the trace check (life.ts) that demands a cause for each fact. A fact is an event that
 * tells a chart what has happened elsewhere in the server: an epoch is written, a learner has
 * joined. It must be preceded by the effect or the disk's answer that leads to it, with exactly the
 * same data. Each cause can be used once.
 */

import type { TracedEvent } from "../../src/common/telemetry/trace.schema.ts";
import type { AskedEffect } from "./chart-replay.ts";

/** A fact as a string: its type and identifying data. */
export const factOf = (type: string, ...details: readonly unknown[]): string =>
  `${type} ${details.join(" ")}`.trim();

/** The causes that have happened, and whose facts have not been reported yet. */
export class Causes {
  readonly #waiting = new Map<string, number>();

  happened(fact: string): void {
    this.#waiting.set(fact, (this.#waiting.get(fact) ?? 0) + 1);
  }

  /** Uses up one cause of the fact. @returns false if there is none */
  take(fact: string): boolean {
    const count = this.#waiting.get(fact) ?? 0;
    if (count === 0) return false;
    if (count === 1) {
      this.#waiting.delete(fact);
    } else {
      this.#waiting.set(fact, count - 1);
    }
    return true;
  }
}

/**
 * The fact that an effect will lead to, in the same or another chart or from the disk; null if it
 * leads to none.
 *
 * @param sid the learner's id, if the effect is one of a learner handler
 */
export function factCausedBy(effect: AskedEffect, sid: unknown): string | null {
  switch (effect.type) {
    case "acceptedEpoch.write":
      return factOf("disk EPOCH_WRITTEN", "acceptedEpoch", effect["epoch"]);
    case "currentEpoch.write":
      return factOf("disk EPOCH_WRITTEN", "currentEpoch", effect["epoch"]);
    case "recovery.recovered":
      return factOf(
        "disk RECOVERED",
        effect["lastZxid"],
        effect["currentEpoch"],
        effect["acceptedEpoch"],
      );
    case "snapshot.receive":
      return factOf("SNAPSHOT_RECEIVED", effect["zxid"]);
    case "election.start":
      return factOf("LOOK", effect["zxid"], effect["currentEpoch"]);
    case "election.appoint":
      return factOf("APPOINTED", (effect["vote"] as { leader: number }).leader);
    case "election.decided":
      return factOf("ELECTED", (effect["vote"] as { leader: number }).leader);
    case "learner.open":
    case "broadcast.open":
      return factOf("EPOCH_ESTABLISHED", effect["epoch"]);
    case "leader.tellAcceptedEpoch":
      return factOf("LEARNER_JOINED", sid, effect["acceptedEpoch"]);
    case "leader.tellPromise":
      return factOf("EPOCH_ACKED", sid, effect["currentEpoch"], effect["lastZxid"]);
    case "leader.tellHistoryStored":
      return factOf("NEWLEADER_ACKED", sid);
    case "leader.tellLinkClosed":
      return factOf("LEARNER_LEFT", sid);
    default:
      return null;
  }
}

/** The cause that an event of a chart requires; null if it can come from outside at any time. */
export function causeNeededBy(event: TracedEvent): string | null {
  switch (event.type) {
    case "ACCEPTED_EPOCH_WRITTEN":
    case "CURRENT_EPOCH_WRITTEN":
      return factOf(event.type, event["epoch"]);
    case "RECOVERED":
      return factOf("RECOVERED", event["lastZxid"], event["currentEpoch"], event["acceptedEpoch"]);
    case "LOG_TRUNCATED":
      return factOf("LOG_TRUNCATED", event["lastZxid"], event["currentEpoch"]);
    case "SNAPSHOT_RECEIVED":
    case "SNAPSHOT_TAKEN":
      return factOf(event.type, event["zxid"]);
    case "STORAGE_FAILED":
      return factOf(event.type, event["code"]);
    case "LOOK":
      return factOf("LOOK", event["zxid"], event["currentEpoch"]);
    case "APPOINTED":
      return factOf("APPOINTED", (event["vote"] as { leader: number }).leader);
    case "ELECTED":
      return factOf("ELECTED", event["leader"]);
    case "EPOCH_ESTABLISHED":
      return factOf("EPOCH_ESTABLISHED", event["epoch"]);
    case "LEARNER_JOINED":
      return factOf("LEARNER_JOINED", event["from"], event["acceptedEpoch"]);
    case "EPOCH_ACKED":
      return factOf("EPOCH_ACKED", event["from"], event["currentEpoch"], event["lastZxid"]);
    case "NEWLEADER_ACKED":
    case "LEARNER_LEFT":
      return factOf(event.type, event["from"]);
    default:
      return null;
  }
}
