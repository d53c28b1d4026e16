import type { Write, ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import { formatZxid, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import { OpCode, opName } from "../../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { History } from "../../../history/history.ts";
import { describeDifference, hex } from "../../findings/describe.ts";
import { clientsRequest } from "../../findings/phrases.ts";
import type { Findings } from "../../findings/violation.ts";
import { isFailedMulti } from "../requests/model-writes.ts";
import { writesTo } from "../timeline/path-history.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { Differences } from "./differences.ts";
import { listsOwned } from "./lists.ts";
import type { TreeReplay } from "./tree-replay.ts";
import type { TreeSettings } from "./tree-settings.ts";

export class SessionChecks {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #findings: Findings;
  readonly #settings: TreeSettings;
  readonly #tree: ZnodeTree;
  readonly #differences: Differences;

  constructor(replay: TreeReplay) {
    this.#history = replay.history;
    this.#timeline = replay.timeline;
    this.#findings = replay.findings;
    this.#settings = replay.settings;
    this.#tree = replay.tree;
    this.#differences = replay.differences;
  }

  /**
   * Checks that a session is created only once, and writes only between its creation and its end.
   */
  checkOwner(write: Write, txn: Txn, owner: SessionId, i: number, zxid: number): void {
    const { sessions } = this.#tree;

    if (write.op === "createSession") {
      if (sessions.has(owner)) {
        this.#reportSessionViolation(
          "S1 sessions are transactions",
          "session created twice",
          owner,
          i,
          zxid,
        );
      }
      return;
    }

    // If txns are missing, the session may have been created by one of them.
    if (sessions.has(owner) || owner === 0n || !this.#timeline.complete) return;

    // A session may be closed twice, by its client and by expiry at the same time.
    if (txn.type === OpCode.error || isFailedMulti(txn) || write.op === "closeSession") return;

    // A local session may write anything but ephemeral nodes; rule 11 checks that it was not
    // closed.
    const createsEphemeral = write.op === "create" && String(write.mode).startsWith("ephemeral");
    if (this.#settings.localSessions && !createsEphemeral) return;

    this.#reportSessionViolation(
      "S3 expiry is final",
      "write after the session's end",
      owner,
      i,
      zxid,
    );
  }

  #reportSessionViolation(
    property: "S1 sessions are transactions" | "S3 expiry is final",
    anomaly: string,
    owner: SessionId,
    i: number,
    zxid: number,
  ): void {
    const session = this.#history.operations.sessions.text(owner);
    const what = property.startsWith("S1")
      ? `creates the session ${session}. But that session already exists`
      : `is a write of the session ${session}. But that session had already ended`;

    this.#findings.add({
      property,
      rule: "10 sessions",
      anomaly,
      summary: `Transaction ${formatZxid(zxid as Zxid)} ${what}.`,
      ops: i < 0 ? [] : [i],
      line: i < 0 ? -1 : this.#history.operations.completeLine[i]!,
      zxid,
    });
  }

  /** Checks that a closeSession txn lists the ephemeral nodes that the session owns. */
  checkClose(owned: readonly string[], { body, sessionId }: Txn, zxid: number): void {
    if (body.type !== OpCode.closeSession || body.paths === null) return;
    if (listsOwned(body.paths, owned, this.#settings.juteMaxBuffer)) return;

    const { expected, actual } = describeDifference(owned, body.paths);
    const { paths } = body;
    const wrong =
      paths.find((it) => !owned.includes(it)) ?? owned.find((it) => !paths.includes(it));
    const last = wrong === undefined ? null : this.#lastChangeOf(wrong, zxid);
    const background = last === null ? "" : ` The last change of ${wrong} was ${last}.`;

    this.#findings.add({
      property: "S4 a close deletes exactly the session's ephemerals",
      rule: "10 sessions",
      anomaly: "close deletes the wrong nodes",
      summary:
        `When the session ${this.#history.operations.sessions.text(sessionId)} ended, the ` +
        `servers deleted the wrong ephemeral nodes. Transaction ${formatZxid(zxid as Zxid)} ` +
        `has ${actual}. But it should have ${expected}.${background}`,
      expected,
      actual,
      ops: [],
      line: -1,
      zxid,
    });
  }

  /** Checks that the leader removes only an emptied container, or a node past its time to live. */
  checkRemoval(txn: Txn, path: string, zxid: number): void {
    if (this.#tree.isRemovable(path, txn.time)) return;

    const [child] = this.#tree.nodes.get(path)?.children ?? [];
    const culprit = child === undefined ? path : `${path}/${child}`;
    const reason =
      child === undefined
        ? `${path} is neither a container that was emptied nor past its time to live`
        : `${path} has the child ${culprit}`;

    const last = this.#lastChangeOf(culprit, zxid);
    this.reportImpossibleTxn(txn, last === null ? reason : `${reason}, since ${last}`, zxid);
  }

  /**
   * The last request that has changed a znode before this zxid, in words; null if there is none.
   */
  #lastChangeOf(path: string, zxid: number): string | null {
    const writes = writesTo(path, this.#history, this.#timeline);
    const last = writes.findLast((write) => write.zxid < zxid);
    if (last === undefined || last.op < 0) return null;
    return `${clientsRequest(this.#history.operations, last.op)} (transaction ${hex(last.zxid)})`;
  }

  /** Reports a txn that was logged as successful, but that the reference tree cannot apply. */
  reportImpossibleTxn({ zxid, body }: Txn, reason: string, at: number): void {
    this.#differences.count++;
    this.#findings.add({
      property: "Z1 integrity",
      rule: "4 writes",
      anomaly: "transaction that cannot be applied",
      summary:
        `The servers committed transaction ${formatZxid(zxid)} (${opName(body.type)}). But ` +
        `after the transactions before it, it should have failed: ${reason}.`,
      ops: [],
      line: -1,
      zxid: at,
    });
  }
}
