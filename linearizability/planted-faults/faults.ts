/**
 * Faults that are injected into a copy of the build: one edit each, of a kind that reviews often miss. A fault run with
 * such servers must report a violation of a property that the fault affects.
 */
import type { Edit } from "../../model-tests/mutants/edited-build.ts";
import type { Property } from "../checker/violation.ts";

export interface PlantedFault extends Edit {
  readonly name: string;
  /** One sentence. */
  readonly about: string;
  readonly workloads: readonly string[];
  readonly nemesis: string;
  /** Seed of a schedule in which the fault becomes visible. Default 1. */
  readonly seed?: number;
  /** Properties of which at least one must be reported as violated. */
  readonly breaks: readonly Property[];
}

const EVERY = (n: number): string => `(globalThis.planted = (globalThis.planted ?? 0) + 1) % ${n} === 0`;

export const PLANTED_FAULTS: readonly PlantedFault[] = [
  {
    name: "no-sync",
    about: "The log is acknowledged before it is synced.",
    file: "src/host/disk/disk.js",
    before: "await handle.datasync();",
    after: "return;",
    workloads: ["register", "set"],
    nemesis: "lost-writes",
    breaks: ["C5 durability", "C6 reads return only written values", "I4 committed log durability", "Z2 agreement"],
  },
  {
    name: "own-quorum",
    about: "The leader commits what a single server has logged.",
    file: "src/server/replication/leader/leader-broadcast.js",
    before: `        this.#ackedUpTo.set(from, zxid);
        this.commitUpTo(commitPoint(this.quorum, (id) => this.#ackedUpTo.get(id)));`,
    after: `        this.#ackedUpTo.set(from, zxid);
        this.commitUpTo(Math.max(...this.quorum.voters.map((id) => this.#ackedUpTo.get(id) ?? -1)));`,
    workloads: ["register", "set"],
    nemesis: "partition-leader",
    // In this schedule, clients can still reach the isolated leader.
    seed: 2,
    // Traces show the fault even if no client notices it.
    breaks: ["C5 durability", "C6 reads return only written values", "Z2 agreement", "T1 traces follow the charts"],
  },
  {
    name: "skipped-commit",
    about: "Server 2 does not apply some deletions.",
    file: "src/server/replication/replica.js",
    before: "const result = database.apply(txn);",
    after: `const skipped = txn.type === 2 && process.argv.at(-1).includes("/servers/2/") && ${EVERY(10)};
        const result = database.apply(skipped ? { ...txn, type: -1, body: { type: -1, err: 0 } } : txn);`,
    workloads: ["set", "queue", "pipeline"],
    nemesis: "none",
    breaks: ["C1 linearizable writes", "C6 reads return only written values", "I10 digests agree"],
  },
  {
    name: "swapped-replies",
    about: "Some reads return the data of another znode.",
    file: "src/server/requests/read/reads.js",
    before: `        tree.writeData(writer, node);
        tree.writeStat(writer, node);
        return ErrorCode.OK;`,
    after: `        const other = globalThis.other ?? node;
        globalThis.other = node;
        const told = ${EVERY(200)} ? other : node;
        tree.writeData(writer, told);
        tree.writeStat(writer, told);
        return ErrorCode.OK;`,
    workloads: ["register"],
    nemesis: "none",
    breaks: ["C1 linearizable writes", "C6 reads return only written values"],
  },
  {
    name: "dropped-event",
    about: "One watch event in fifty is not sent.",
    file: "src/server/tree/watches/watch-table.js",
    before: "this.#sink(reached, type, path, zxid);",
    after: `this.#sink(reached.filter(() => !(${EVERY(50)})), type, path, zxid);`,
    workloads: ["watch"],
    nemesis: "none",
    breaks: ["W1 event before reply", "W3 one event per change", "W4 no lost event"],
  },
  {
    name: "late-event",
    about: "Watch events are sent after the reply to the write that caused them.",
    file: "src/server/tree/watches/watch-table.js",
    before: "this.#sink(reached, type, path, zxid);",
    after: "setTimeout(this.#sink, 20, [...reached], type, path, zxid);",
    workloads: ["watch"],
    nemesis: "none",
    breaks: ["W1 event before reply"],
  },
  {
    name: "early-expiry",
    about: "Sessions expire after a fifth of their timeout.",
    file: "src/server/sessions/session-tracker.js",
    before: `if (nowMs + withMargin(timeoutMs) >= session.deadlineMs)
            queue.touch(session, withMargin(timeoutMs), nowMs);`,
    after: "queue.touch(session, timeoutMs / 5, nowMs);",
    workloads: ["lock", "sessions"],
    nemesis: "none",
    breaks: ["S2 no early expiry"],
  },
  {
    name: "left-behind",
    about: "The end of every third session does not delete its ephemeral nodes.",
    file: "src/server/tree/database.js",
    before: "    #closeSession(txn, paths) {",
    after: `    #closeSession(txn, paths) {
        if (paths?.length > 0 && ${EVERY(3)}) return void this.sessions.delete(txn.sessionId);`,
    workloads: ["lock", "sessions"],
    nemesis: "none",
    breaks: ["S4 a close deletes exactly the session's ephemerals", "S5 ephemerals live as long as their session"],
  },
  {
    name: "empty-sync",
    about: "A follower answers sync without asking the leader.",
    file: "src/server/replication/learner/learner-role.js",
    before: "    sync(request) {",
    after: `    sync(request) {
        return queueMicrotask(() => this.world.clients.synced());`,
    workloads: ["sessions", "bank", "register"],
    nemesis: "partition-halves",
    // In this schedule, server 2 is isolated twice; if it leads the first time, it follows the second time.
    seed: 66,
    breaks: ["C8 sync"],
  },
  {
    name: "submitted-twice",
    about: "Requests that wait for a reply when the leader dies are sent to the next leader twice.",
    file: "src/server/requests/requests.js",
    before: "request.state = next;",
    after: `request.state = next;
        if (event === events.EPOCH_CHANGED && request.op !== OpCode.sync)
            this.#forward(connection, request, this.#upstream);`,
    workloads: ["pipeline", "register", "set", "queue"],
    // The other servers keep running, with requests that wait for the next leader.
    nemesis: "kill-leader",
    breaks: ["C2 FIFO client order", "C5 durability", "C6 reads return only written values", "C1 linearizable writes"],
  },
  {
    name: "never-expires",
    about: "The leader does not expire sessions.",
    file: "src/server/sessions/session-tracker.js",
    before: "const due = this.#due;",
    after: "const due = [];",
    workloads: ["register"],
    nemesis: "none",
    breaks: ["S8 sessions without a client expire"],
  },
  {
    name: "ignored-version",
    about: "One setData in ten ignores its version.",
    file: "src/server/requests/write/prepare-change.js",
    before: "    setData(path, data, version, ids, zxid, timeMs) {",
    after: `    setData(path, data, version, ids, zxid, timeMs) {
        if (${EVERY(10)}) version = -1;`,
    workloads: ["register"],
    nemesis: "none",
    breaks: ["C10 versions and sequence numbers"],
  },
  {
    name: "reused-number",
    about:
      "The number of a sequential name is the current number of children instead of the number of all children ever created.",
    file: "src/server/requests/write/prepare-change.js",
    before: "sequenceSuffix(parent.cversion)",
    after: "sequenceSuffix(parent.childCount)",
    workloads: ["queue"],
    nemesis: "none",
    breaks: ["C10 versions and sequence numbers"],
  },
  {
    name: "half-multi",
    about: "One transaction in ten is applied without its last operation.",
    file: "src/server/tree/database.js",
    before: "        if (body.type === OpCode.multi)",
    after: `        if (body.type === OpCode.multi && txn.zxid % 10 === 0 && body.txns.length > 1) body.txns.length--;
        if (body.type === OpCode.multi)`,
    workloads: ["bank"],
    nemesis: "none",
    breaks: [
      "C3 atomic multi",
      "C5 durability",
      "C6 reads return only written values",
      "C10 versions and sequence numbers",
    ],
  },
  {
    name: "wrong-event",
    about: "The event for one change of data in twenty says that the znode was created.",
    file: "src/server/tree/watches/watch-table.js",
    before: "this.trigger(path, EventType.dataChanged, zxid);",
    after: `this.trigger(path, ${EVERY(20)} ? EventType.created : EventType.dataChanged, zxid);`,
    workloads: ["watch"],
    nemesis: "none",
    breaks: ["W5 events have the correct type"],
  },
  {
    name: "forgotten-change",
    about: "A client that reconnects with a watch receives no event for data that changed in the meantime.",
    file: "src/server/tree/watches/set-watches.js",
    before: "tree.mzxid(node) > relativeZxid ? EventType.dataChanged : null",
    after: "null",
    workloads: ["watch"],
    nemesis: "torn-frames",
    breaks: ["W4 no lost event", "W1 event before reply"],
  },
  {
    name: "other-data",
    about: "Server 3 stores some values without their last character.",
    file: "src/server/tree/database.js",
    before: "this.edits.setData(body.path, body.data, body.version, txn.zxid",
    after: `this.edits.setData(body.path, process.argv.at(-1).includes("/servers/3/") && ${EVERY(20)} ? body.data?.subarray(0, -1) ?? null : body.data, body.version, txn.zxid`,
    workloads: ["register"],
    nemesis: "none",
    breaks: ["C6 reads return only written values", "I10 digests agree"],
  },
  {
    name: "missing-record",
    about: "Server 2 acknowledges one txn in a hundred without logging it.",
    file: "src/server/persistence/storage.js",
    before: "this.#log.append(zxid, entry);",
    after: `if (!(process.argv.at(-1).includes("/servers/2/") && ${EVERY(100)})) this.#log.append(zxid, entry);`,
    workloads: ["register", "set"],
    nemesis: "none",
    breaks: ["I8 log continuity", "Z2 agreement"],
  },
  {
    name: "old-answers",
    about: "One reply to a read in a hundred contains an old zxid.",
    file: "src/server/requests/read/reads.js",
    before: "beginReply(writer, xid, this.#database.lastProcessedZxid)",
    after: `beginReply(writer, xid, this.#database.lastProcessedZxid - (${EVERY(100)} ? 3 : 0))`,
    workloads: ["register"],
    nemesis: "none",
    breaks: ["C4 single system image", "C8 sync", "C6 reads return only written values", "C2 FIFO client order"],
  },
  {
    name: "stale-restart",
    about: "A restarted server does not apply one txn in ten of its log.",
    file: "src/server/persistence/log/log-replay.js",
    before: "database.apply(txn);",
    after: `if (!(${EVERY(10)})) database.apply(txn);`,
    workloads: ["register", "set"],
    nemesis: "kill-one",
    breaks: ["C5 durability", "C6 reads return only written values", "I10 digests agree"],
  },
  {
    name: "unwatched",
    about: "A client that reconnects loses the watches that have not fired yet.",
    file: "src/server/tree/watches/set-watches.js",
    before: "watches.add(watcher, path, kind)",
    after: "void 0",
    workloads: ["watch"],
    nemesis: "reset-mid-frame",
    breaks: ["W4 no lost event", "W1 event before reply"],
  },
  {
    name: "number-twice",
    about: "One sequential name in twenty has the same number as the previous one.",
    file: "src/server/requests/write/prepare-change.js",
    before: "sequenceSuffix(parent.cversion)",
    after: `sequenceSuffix(parent.cversion - (${EVERY(20)} ? 1 : 0))`,
    workloads: ["queue"],
    nemesis: "none",
    breaks: ["C10 versions and sequence numbers"],
  },
  {
    name: "log-lacks-part",
    about: "The leader applies each transaction completely, but logs one in ten without its last operation.",
    file: "src/server/requests/write/prepare.js",
    before: "encodeTxn(this.#writer, txn);",
    after: `const cut = made.type === OpCode.multi && made.txns.length > 1 && ${EVERY(10)};
        encodeTxn(this.#writer, cut ? { ...txn, body: { ...made, txns: made.txns.slice(0, -1) } } : txn);`,
    workloads: ["bank"],
    nemesis: "none",
    breaks: ["C3 atomic multi", "C5 durability", "C6 reads return only written values", "I10 digests agree"],
  },
  {
    name: "revived-session",
    about: "An expired session is valid again when its client reconnects.",
    file: "src/server/sessions/session-tracker.js",
    before: `        if (!this.touch(id, timeoutMs, nowMs))
            return false;`,
    after: `        if (!this.#sessions.has(id)) this.#track(id, OPEN, timeoutMs, owner, nowMs);
        if (!this.touch(id, timeoutMs, nowMs))
            return false;`,
    workloads: ["sessions"],
    nemesis: "none",
    breaks: ["S3 expiry is final"],
  },
  {
    name: "overtaking-read",
    about: "Reads do not wait for earlier writes of the same client.",
    file: "src/server/requests/requests.js",
    before: "const ahead = ",
    after: "const ahead = true || ",
    workloads: ["register", "pipeline"],
    nemesis: "none",
    breaks: ["C2 FIFO client order"],
  },
  {
    name: "asked-twice",
    about: "A follower forwards one write in fifty twice.",
    file: "src/server/replication/learner/learner-role.js",
    before: "    submit(request) {",
    after: `    submit(request) {
        if (${EVERY(50)}) this.connection.request(request, request.authInfo);`,
    workloads: ["register", "queue"],
    nemesis: "none",
    breaks: ["C1 linearizable writes", "Z1 integrity", "C10 versions and sequence numbers"],
  },
  {
    name: "wrong-refusal",
    about: "One setData in fifty is executed, but answered with BADVERSION.",
    file: "src/server/requests/write/txn-reply.js",
    before: "const err = body.type === OpCode.error ? body.err : result.err;",
    after: `const err = body.type === OpCode.setData && ${EVERY(50)} ? -103 : body.type === OpCode.error ? body.err : result.err;`,
    workloads: ["register"],
    nemesis: "none",
    breaks: ["C1 linearizable writes", "C10 versions and sequence numbers", "Z1 integrity"],
  },
  {
    name: "unchecked",
    about: "Transactions ignore the versions of their checks.",
    file: "src/server/requests/write/prepare-change.js",
    before: `        if (version !== NO_VALUE && version !== node.version)
            return ErrorCode.BADVERSION;
        const txn = { type: OpCode.check,`,
    after: "        const txn = { type: OpCode.check,",
    workloads: ["bank"],
    nemesis: "none",
    breaks: ["C3 atomic multi", "C10 versions and sequence numbers"],
  },
  {
    name: "thin-snapshot",
    about: "A snapshot lacks one znode in fifty.",
    file: "src/server/tree/tree-snapshotter.js",
    before: "this.#writeNode(node);",
    after: `if (this.#store.firstChild(node) === NO_NODE && ${EVERY(50)}) return void (this.#next = this.#store.after(node));
        this.#writeNode(node);`,
    workloads: ["register", "set"],
    nemesis: "snapshots",
    breaks: [
      "I9 snapshots restore the tree",
      "C5 durability",
      "C6 reads return only written values",
      "I10 digests agree",
    ],
  },
  {
    name: "greedy-close",
    about: "The end of a session sometimes deletes an ephemeral node of another session.",
    file: "src/server/tree/database.js",
    before: "        this.sessions.delete(sessionId);",
    after: `        this.sessions.delete(sessionId);
        const [other] = this.owned.sessions();
        if (other !== undefined && zxid % 3 === 0) this.#delete(this.tree.path(this.owned.firstOf(other)), zxid);`,
    workloads: ["lock", "sessions"],
    nemesis: "none",
    breaks: [
      "S4 a close deletes exactly the session's ephemerals",
      "S5 ephemerals live as long as their session",
      "C1 linearizable writes",
    ],
  },
  {
    name: "repeated-event",
    about: "One one-shot watch in twenty is not removed after its event.",
    file: "src/server/tree/watches/watch-table.js",
    before: "if (spent !== 0)",
    after: `if (spent !== 0 && !(${EVERY(20)}))`,
    workloads: ["watch"],
    nemesis: "none",
    breaks: ["W3 one event per change"],
  },
];

const NEW_HISTORY = "src/server/persistence/new-history.js";

/** Bugs that Zoetrope once had, and that only the simulator is asked to find. */
export const RETURNED_BUGS: readonly (Edit & { readonly name: string })[] = [
  {
    name: "a retry of a write overlaps the attempt before it",
    file: "src/server/persistence/disk-client.js",
    before: "of this.#toRetry.splice(0))",
    after: "of this.#withoutRoom)",
  },
  { name: "a restore keeps the sessions", file: NEW_HISTORY, before: "database.sessions.clear();", after: "" },
  {
    name: "a restore takes the next epoch",
    file: NEW_HISTORY,
    before: "const EPOCHS_SKIPPED = 1000;",
    after: "const EPOCHS_SKIPPED = 1;",
  },
];
