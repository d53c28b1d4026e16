/** Production's SessionTracker, Prepare and Database of a leader that serves no clients itself. */

import type { ServerId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../../src/common/assert.ts";
import { decodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import type { ServingConfig } from "../../../src/server/requests/serving-options.ts";
import { Prepare } from "../../../src/server/requests/write/prepare.ts";
import { SessionTracker } from "../../../src/server/sessions/session-tracker.ts";
import type { Database } from "../../../src/server/tree/database.ts";
import { CONFIG, FakeTime } from "../../../src/testing/support/standalone-server.ts";
import type { Core } from "./replayed-part.ts";
import { chained, type PlainRequest, sessionOf } from "./server-core.ts";

export const TICK_MS = 2000;

export type LeaderEvent =
  /** The server becomes leader with this history. */
  | { readonly type: "lead"; readonly log: readonly string[]; readonly now: number }
  | { readonly type: "submit"; readonly request: PlainRequest; readonly zxid: number }
  | { readonly type: "commit"; readonly hex: string }
  | { readonly type: "revalidate"; readonly session: string; readonly timeout: number; readonly owner: number }
  | { readonly type: "touch"; readonly session: string; readonly timeout: number }
  /** Number of ticks since the start. */
  | { readonly type: "tick"; readonly now: number };

export type LeaderOutput =
  | { readonly type: "txn"; readonly hex: string }
  | { readonly type: "valid"; readonly valid: boolean }
  | { readonly type: "touched"; readonly accepted: boolean }
  | { readonly type: "expired"; readonly session: string };

export type MakeTracker = (unexpected: (state: string, event: string) => void) => SessionTracker;
export const productionTracker: MakeTracker = (unexpected) => new SessionTracker({ tickTimeMs: TICK_MS, unexpected });

export interface LeaderRules {
  readonly tracker: MakeTracker;
  readonly config: Partial<ServingConfig>;
}

export class LeaderCore implements Core<LeaderEvent, LeaderOutput> {
  readonly #database: Database;
  readonly #tracker: SessionTracker;
  readonly #time = new FakeTime();
  readonly #prepare: Prepare;
  /** Hash of all txns that were applied or prepared. */
  #history = "";

  /** `database`: an empty one, used only by this core. */
  constructor(rules: LeaderRules, database: Database) {
    this.#database = database;
    this.#time.ms = 0;
    this.#tracker = rules.tracker((state, event) =>
      assert(false, `${event} is not expected of a session that is ${state}`),
    );
    this.#prepare = new Prepare(this.#database, this.#tracker, { ...CONFIG, ...rules.config }, this.#time);
  }

  step(event: LeaderEvent): readonly LeaderOutput[] {
    const tracker = this.#tracker;
    switch (event.type) {
      case "lead":
        this.#time.ms = event.now * TICK_MS;
        for (const hex of event.log) {
          this.#history = chained(this.#history, hex);
          this.#database.apply(txnOf(hex));
        }
        tracker.restart(this.#database.sessions, this.#time.ms);
        return [];
      case "submit":
        return [{ type: "txn", hex: this.#submit(event.request, event.zxid) }];
      case "commit": {
        const txn = txnOf(event.hex);
        tracker.applied(txn);
        this.#database.apply(txn);
        this.#prepare.records.applied(txn.zxid);
        return [];
      }
      case "revalidate": {
        const { session, timeout, owner } = event;
        const valid = tracker.revalidate(sessionOf(session), timeout, owner as ServerId, this.#time.ms);
        return [{ type: "valid", valid }];
      }
      case "touch":
        return [{ type: "touched", accepted: tracker.touch(sessionOf(event.session), event.timeout, this.#time.ms) }];
      case "tick":
        this.#time.ms = event.now * TICK_MS;
        return tracker.expire(this.#time.ms).map((id) => ({ type: "expired", session: id.toString(16) }));
    }
  }

  view(): string {
    const sessions = [...this.#tracker.views()].map(({ id, state, deadlineMs, owner }) => {
      return `${id.toString(16)} ${state} ${deadlineMs} ${owner}`;
    });
    return JSON.stringify([this.#database.lastProcessedZxid, this.#history, this.#time.ms, sessions.sort()]);
  }

  #submit({ session, cxid, op, body, owner }: PlainRequest, zxid: number): string {
    const sessionId = sessionOf(session);
    const request = { sessionId, cxid, op, body: Buffer.from(body, "hex"), authInfo: [], owner: owner as ServerId };
    const hex = this.#prepare.prepare(request, zxid as Zxid, 1000).entry.toString("hex");
    this.#history = chained(this.#history, hex);
    return hex;
  }
}

export function txnOf(hex: string): Txn {
  return decodeTxn(Buffer.from(hex, "hex"));
}
