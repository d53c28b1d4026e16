/**
 * Rules 4 and 5 of docs/reference/checker-rules.md for a history that is not the whole story: the
 * tree was not empty at its beginning, or it has changed in ways that no answer tells.
 *
 * The exact zxid check (whole-tree.ts) predicts each answer from a whole tree. This one goes
 * through the answers in zxid order too, but only collects what they show (known-znodes.ts). It
 * objects if two answers contradict each other, whatever the hidden txns between them have done.
 *
 * `i` is the index of an operation in the history.
 */
import { type Change, parentOf } from "../../../../spec/models/znode-tree.ts";
import type { KeeperOperation, StatRecord, SubResult } from "../../../history/format.ts";
import { MODES } from "../../../history/format.ts";
import type { History } from "../../../history/history.ts";
import {
  isSubtreeRead,
  isWrite,
  Op,
  type Operations,
  Outcome,
} from "../../../history/operations.ts";
import { sizeOfValue } from "../../../history/values.ts";
import { hex, quote } from "../../findings/describe.ts";
import { clientDid, clientsRequest } from "../../findings/phrases.ts";
import type { Findings, Property } from "../../findings/violation.ts";
import { OPEN } from "../requests/model-writes.ts";
import { type HiddenTxns, tellsEffect } from "../timeline/hidden-txns.ts";
import { Fate, type Timeline } from "../timeline/timeline.ts";
import { childOf } from "./keeper.ts";
import {
  type Aspect,
  type Contradiction,
  type Facts,
  type KnownZnode,
  KnownZnodes,
  type Moment,
} from "./known-znodes.ts";

export interface PartialCheckOptions {
  readonly history: History;
  readonly timeline: Timeline;
  readonly hidden: HiddenTxns;
  readonly findings: Findings;

  /**
   * Whether a hidden txn may be any write. Otherwise, after the history has begun, it can only be
   * an unanswered write, the end of a session, or the removal of a container or a node with a TTL.
   */
  readonly hasOtherWriters: boolean;

  /** The answered reads, sorted by their zxid. */
  readonly reads: Int32Array;

  /** Is told the changes of each recorded write. */
  changed(zxid: number, changes: readonly Change[]): void;
}

/** What the partial zxid check could not judge. */
export interface Unjudged {
  /** A sentence for each znode that a recorded request has created, and none has deleted. */
  readonly vanished: readonly string[];

  /**
   * The numbers of Keeper's writes whose answers do not tell their effect, and of subtree reads.
   */
  readonly writes: number;
  readonly reads: number;
}

/** Reports the answers that contradict earlier ones to `findings`. */
export function checkPartially(options: PartialCheckOptions): Unjudged {
  return new PartialCheck(options).run();
}

type Create = KeeperOperation & { readonly op: "create" };

const SEQUENCE_DIGITS = 10;

class PartialCheck {
  readonly #options: PartialCheckOptions;
  readonly #operations: Operations;
  readonly #known: KnownZnodes;

  /** The operation that is being executed, and what it has changed so far. */
  #now: Moment = { op: -1, zxid: 0 };
  #changes: Change[] = [];

  /** By session: the zxid of its last successful write, and its acknowledged close. */
  readonly #aliveUntil = new Map<number, number>();
  readonly #closes = new Map<string, Moment>();

  /** The paths that Keeper's ops may have removed, together with all below them. */
  readonly #removedByKeeper = new Set<string>();

  /** The znodes with a violation. They get no second one, since one often causes others. */
  readonly #blamed = new Set<string>();
  readonly #unjudged = { vanished: [] as string[], writes: 0, reads: 0 };

  constructor(options: PartialCheckOptions) {
    const { operations } = options.history;
    this.#options = options;
    this.#operations = operations;
    this.#known = new KnownZnodes({
      hidden: options.hidden,
      lastingFacts: (aspect, now) => this.#lastingFacts(aspect, now),
      contradicted: (contradiction) => this.#report(contradiction),
    });

    const { op, outcome, session, zxid, extra } = operations;
    for (let i = 0; i < operations.count; i++) {
      const isOwnWrite = isWrite(op[i]!) && op[i] !== Op.closeSession;
      if (isOwnWrite && outcome[i] === Outcome.ok) this.#aliveUntil.set(session[i]!, zxid[i]!);

      for (const { op: part, args } of extra[i]!.keeperOps ?? []) {
        if (/delete|remove/i.test(part)) this.#removedByKeeper.add(args.path);
      }
    }
  }

  run(): Unjudged {
    const { reads, timeline } = this.#options;
    const { count, zxids, op, orderedAt, fate } = timeline;

    let next = 0;
    for (let row = 0; row <= count; row++) {
      const zxid = row < count ? zxids[row]! : Number.POSITIVE_INFINITY;
      for (; next < reads.length && orderedAt[reads[next]!]! < zxid; next++) {
        this.#now = { op: reads[next]!, zxid: orderedAt[reads[next]!]! };
        this.#read(reads[next]!);
      }

      if (row === count || fate[op[row]!] !== Fate.ordered) continue;
      this.#now = { op: op[row]!, zxid };
      this.#changes = [];
      this.#write(op[row]!);
      this.#options.changed(zxid, this.#changes);
    }
    return this.#unjudged;
  }

  #lastingFacts({ node, stamp, facts, confirmed }: Aspect, { zxid }: Moment): Facts {
    const { hasOtherWriters, timeline } = this.#options;
    const { uncertain, zxids } = timeline;

    // A server that lags may have answered from a time before the history began.
    const isOfPast = confirmed.zxid < (zxids[0] ?? Number.POSITIVE_INFINITY) - 1;
    if (hasOtherWriters || isOfPast || uncertain.affectsNode(node.path, zxid + 1)) return {};

    // An older znode, or an older child, may be ephemeral and vanish. Nothing else can happen.
    if (stamp === "mzxid") return facts;
    if (stamp === "czxid") return facts["exists"] && !this.#isPersistent(node) ? {} : facts;
    return uncertain.affectsChildren(node.path, zxid + 1) ? {} : { created: facts["created"] };
  }

  /** Whether the znode was made by a recorded create, and goes only if somebody deletes it. */
  #isPersistent({ createdBy }: KnownZnode): boolean {
    return createdBy >= 0 && !createsEphemeral(this.#operations, createdBy);
  }

  // ---- reads

  #read(i: number): void {
    const operations = this.#operations;
    const op = operations.op[i]!;
    const path = operations.path[i]!;
    const { children, list, keeperOps } = operations.extra[i]!;

    if (isSubtreeRead(op)) {
      this.#unjudged.reads++;
    } else if (operations.outcome[i] === Outcome.fail) {
      const request = keeperOps?.[0] ?? { op: "check", args: { path, version: -1 } };
      this.#observeError(request, operations.err[i]!);
    } else if (keeperOps !== undefined) {
      this.#apply(keeperOps[0]!, {});
    } else {
      this.#observeNode(path, this.#statOf(i), op === Op.getData ? operations.data[i] : undefined);
      if (children !== undefined) this.#observeList(path, children);
      if (list?.kind === "all") this.#observeList(path, list.children ?? []);

      for (const [at, name] of (list?.children ?? []).entries()) {
        this.#observeNode(childOf(path, name), list!.childStats?.[at], list!.childData?.[at]);
      }
    }
  }

  #statOf(i: number): Partial<StatRecord> | undefined {
    return this.#operations.statOf(i) ?? this.#operations.partialStats.get(i);
  }

  /** An answer shows that a znode exists, perhaps with this Stat and this data. */
  #observeNode(path: string, stat: Partial<StatRecord> = {}, data?: string | null): KnownZnode {
    const { czxid, ctime, mzxid, mtime, version, dataLength, pzxid, cversion, numChildren } = stat;
    const known = this.#known;
    const now = this.#now;

    // Some servers mark containers and TTLs in the field of the owner.
    const isMark = /^0x(ff|80)[0-9a-f]{14}$/.test(stat.ephemeralOwner ?? "");
    const ephemeralOwner = isMark ? "0x0" : stat.ephemeralOwner;
    const node = this.#observeLife(path, { exists: true, czxid, ctime, ephemeralOwner });

    // The servers rewrite the usage of a quota and their configuration without a txn.
    if (path.startsWith("/zookeeper/")) return node;

    known.observe(node.value, { mzxid, mtime, version, data, dataLength }, now);
    if (data !== undefined) known.observe(node.value, { dataLength: sizeOf(data) }, now);

    // The cversion is the number of creates plus deletes, and numChildren is their difference.
    const hasCounters = cversion !== undefined && numChildren !== undefined;
    const created = hasCounters ? (cversion + numChildren) / 2 : undefined;
    known.observe(node.children, { pzxid, cversion, numChildren, created }, now);
    known.observeVersions(node, stat, now);

    const close = this.#closes.get(ephemeralOwner ?? "");
    if (close !== undefined) this.#reportOutlived(path, close);
    return node;
  }

  #observeLife(path: string, seen: Facts): KnownZnode {
    const node = this.#known.at(path);
    const { createdBy, life } = node;
    const czxid = life.changedAt;
    this.#known.observe(life, seen, this.#now);
    this.#updatePresent(node);

    const isGone = seen["exists"] === false || (seen["czxid"] ?? czxid) !== czxid;
    if (isGone && createdBy >= 0) {
      node.createdBy = -1;
      this.#checkVanished(path, createdBy);
    }
    return node;
  }

  #observeList(path: string, names: readonly string[]): void {
    const node = this.#known.at(path);
    const listed = new Set(names.map((name) => childOf(path, name)));

    for (const child of new Set([...listed, ...node.present])) {
      this.#observeLife(child, { exists: listed.has(child) });
    }
    this.#known.observe(node.children, { numChildren: listed.size }, this.#now);

    // This number differs if the list has a name twice.
    this.#known.observe(node.children, { numChildren: names.length }, this.#now);
    node.listed = this.#now;
  }

  /** What the error of a request, or of the first op of a multi, shows. */
  #observeError({ op, args }: KeeperOperation, err: string): void {
    const { path } = args;
    const isCreate = "mode" in args;

    if (err === "NONODE") {
      this.#observeLife(isCreate ? parentOf(path) : path, { exists: false });
    } else if (err === "NODEEXISTS" && !(isCreate && args.mode.includes("Sequential"))) {
      this.#observeLife(path, { exists: true });
    } else if (err === "NOTEMPTY" && op === "delete") {
      const { children } = this.#observeLife(path, { exists: true });
      if (this.#known.certain(children, this.#now)["numChildren"] === 0) {
        this.#reportRefusal(path, "has no children", children.confirmed);
      }
    } else if (err === "BADVERSION" && op !== "checkStat" && "version" in args) {
      const { value } = this.#observeLife(path, { exists: true });
      const { version } = this.#known.certain(value, this.#now);
      if (args.version === -1 || version === args.version) {
        this.#reportRefusal(path, "has the expected version", value.confirmed);
      }
    }
  }

  // ---- writes

  #write(i: number): void {
    const operations = this.#operations;
    const { op, outcome, sessions, session, err } = operations;
    const path = operations.path[i]!;
    const { results = [], acl } = operations.extra[i]!;
    const parts = partsOf(operations, i);

    if (outcome[i] === Outcome.fail) {
      // A later op of a multi has met the changes of the earlier ones, which were then undone.
      const isOfFirst = parts.length === 1 || results[0] === err[i];
      if (parts[0] !== undefined && isOfFirst) this.#observeError(parts[0], err[i]!);
    } else if (op[i] === Op.closeSession) {
      this.#closes.set(sessions.text(sessions.ids[session[i]!]!), this.#now);
    } else if (op[i] === Op.setACL) {
      this.#observeNode(path, this.#statOf(i)).acl = acl;
    } else if (!tellsEffect(operations, i)) {
      this.#unjudged.writes++;
    } else if (op[i] === Op.multi || op[i] === Op.keeperMulti) {
      for (const [at, part] of parts.entries()) this.#apply(part, (results[at] ?? {}) as SubResult);
    } else {
      const created = operations.created[i] ?? path;
      this.#apply(parts[0]!, { path: created });
      if (op[i] !== Op.delete) this.#observeNode(created, this.#statOf(i));
    }
  }

  /** Checks the conditions of an op that has succeeded, and records its effect. */
  #apply(part: KeeperOperation, result: SubResult): void {
    const { op, args } = part;
    if (op === "create") {
      this.#create(part, result.path ?? args.path);
      return;
    }

    // With a version, this check also succeeds if the znode has another one.
    if (op === "checkNotExists") {
      if (args.version === -1) this.#observeLife(args.path, { exists: false });
      return;
    }

    const hasCondition = "version" in args && args.version !== -1;
    const node = this.#observeNode(args.path, hasCondition ? { version: args.version } : {});
    if (op === "delete") this.#delete(node);
    if (op !== "setData") return;

    const { version } = this.#known.certain(node.value, this.#now);
    const facts = { data: args.data, dataLength: sizeOf(args.data), version: plus(version, 1) };
    this.#known.change(node.value, facts, this.#now);
    this.#known.observe(node.value, { version: result.stat?.version }, this.#now);
    node.least = { ...node.least, version: node.least.version + 1, shown: this.#now };
    this.#recordChange("dataChanged", node);
  }

  #create({ args }: Create, path: string): void {
    const { session, sessions } = this.#operations;
    const known = this.#known;
    const now = this.#now;
    const { mode, data, acl = OPEN } = args;

    const parent = this.#observeLife(parentOf(path), { exists: true, ephemeralOwner: "0x0" });
    if (mode.includes("Sequential")) {
      const created = Number(path.slice(-SEQUENCE_DIGITS));
      known.observe(parent.children, { created }, now);
    }

    const node = this.#observeLife(path, { exists: false });
    const owner = mode.startsWith("ephemeral") ? sessions.ids[session[now.op]!]! : 0n;
    known.change(node.life, { exists: true, ephemeralOwner: sessions.text(owner) }, now);
    known.change(node.value, { data, dataLength: sizeOf(data), version: 0 }, now);
    known.change(node.children, { cversion: 0, numChildren: 0, created: 0 }, now);
    node.least = { czxid: now.zxid, version: 0, cversion: 0, shown: now };
    node.listed = now;
    node.acl = acl;

    const isSelfDeleting = mode === "container" || mode.endsWith("TTL");
    node.createdBy = isSelfDeleting ? -1 : now.op;
    this.#recordChange("created", node);
    this.#changeChildren(node, 1);
  }

  #delete(node: KnownZnode): void {
    this.#observeList(node.path, []);
    this.#known.change(node.life, { exists: false }, this.#now);
    node.createdBy = -1;

    this.#recordChange("deleted", node);
    this.#changeChildren(node, -1);
  }

  /** Records at its parent that a znode was created (1) or deleted (-1). */
  #changeChildren(child: KnownZnode, added: 1 | -1): void {
    const parent = this.#known.at(parentOf(child.path));
    const { cversion, numChildren, created } = this.#known.certain(parent.children, this.#now);
    const facts = {
      cversion: plus(cversion, 1),
      numChildren: plus(numChildren, added),
      created: plus(created, Math.max(0, added)),
    };

    this.#known.change(parent.children, facts, this.#now);
    parent.least = { ...parent.least, cversion: parent.least.cversion + 1, shown: this.#now };
    this.#updatePresent(child);
    this.#recordChange("childrenChanged", parent);
  }

  #updatePresent({ path, life }: KnownZnode): void {
    if (path === "/") return;

    const { present } = this.#known.at(parentOf(path));
    if (life.facts["exists"]) {
      present.add(path);
    } else {
      present.delete(path);
    }
  }

  #recordChange(kind: Change["kind"], { path, acl }: KnownZnode): void {
    this.#changes.push({ kind, path, ...(acl && { acl }) });
  }

  // ---- findings

  /**
   * A znode that a recorded request has created is gone. Another client may have deleted it, so
   * that is no violation. But a lost write would look the same, so it is not ignored either.
   */
  #checkVanished(path: string, createdBy: number): void {
    const operations = this.#operations;
    const { op, zxid } = this.#now;
    if (this.#blamed.has(path) || this.#options.timeline.uncertain.mayDelete(path, zxid)) return;

    const isEphemeral = createsEphemeral(operations, createdBy);
    if (isEphemeral && zxid > this.#aliveUntil.get(operations.session[createdBy]!)!) return;

    for (let above = path; above !== "/"; above = parentOf(above)) {
      if (this.#removedByKeeper.has(above)) return;
    }
    this.#unjudged.vanished.push(
      `${path} is gone, although no recorded request deleted it. It came from ` +
        `${clientsRequest(operations, createdBy)}, and was missing at ` +
        `${clientsRequest(operations, op)}.`,
    );
  }

  #report({ path, fact, kind, actual, expected, earlier }: Contradiction): void {
    const found = describeFact(fact, actual);
    const isOfWrite = isWrite(this.#operations.op[this.#now.op]!);

    if (kind === "impossible") {
      const property = "C6 reads return only written values";
      const text = `${path} ${found}. But no transaction with that zxid can have changed it`;
      this.#add(path, property, "read of what was never written", text, earlier);
      return;
    }

    const wanted = describeFact(fact, expected);
    const since = `after ${this.#describe(earlier)}, it ${wanted}`;
    if (kind === "older") {
      const text = `${path} ${found}. But ${since}${fact.endsWith("zxid") ? "" : " or more"}`;
      this.#add(path, "C5 durability", "a znode goes back in time", text, earlier);
      return;
    }

    const text = `${path} ${found}. But ${since}, and nothing can have changed that`;
    if (!["exists", "data"].includes(fact)) {
      this.#add(path, "C10 versions and sequence numbers", "wrong version or name", text, earlier);
    } else if (isOfWrite) {
      this.#add(path, "C1 linearizable writes", "wrong result", text, earlier);
    } else {
      this.#add(path, "C6 reads return only written values", "wrong value", text, earlier);
    }
  }

  #reportRefusal(path: string, fact: string, earlier: Moment): void {
    const text = `a condition was not met. But ${path} ${fact}`;
    this.#add(path, "C1 linearizable writes", "wrong result", text, earlier);
  }

  #reportOutlived(path: string, close: Moment): void {
    const property = "S4 a close deletes exactly the session's ephemerals";
    const text = `${path} still exists. But its session ended with ${this.#describe(close)}`;
    this.#add(path, property, "ephemeral outlives its session", text, close);
  }

  #add(path: string, property: Property, anomaly: string, text: string, earlier: Moment): void {
    if (this.#blamed.has(path)) return;
    this.#blamed.add(path);

    const { op, zxid } = this.#now;
    const link = isWrite(this.#operations.op[op]!) ? "That is only right if" : "That means that";
    this.#options.findings.add({
      property,
      rule: "black box",
      anomaly,
      summary: `${clientDid(this.#operations, op)}. ${link} ${text}.`,
      ops: earlier.op < 0 || earlier.op === op ? [op] : [op, earlier.op],
      line: this.#operations.completeLine[op]!,
      zxid,
      path,
    });
  }

  #describe({ op, zxid }: Moment): string {
    return `${clientsRequest(this.#operations, op)} (zxid ${hex(zxid)})`;
  }
}

function createsEphemeral(operations: Operations, i: number): boolean {
  return partsOf(operations, i).some(
    ({ args }) => "mode" in args && args.mode.startsWith("ephemeral"),
  );
}

/** The ops of a multi, or a single write as such an op. */
function partsOf(operations: Operations, i: number): readonly KeeperOperation[] {
  const { ops, keeperOps = ops, acl } = operations.extra[i]!;
  const path = operations.path[i]!;
  const data = operations.data[i]!;
  const version = operations.version[i]!;

  switch (operations.op[i]) {
    case Op.create: {
      const mode = MODES[operations.mode[i]!]!;
      return [{ op: "create", args: { path, data, mode, ...(acl && { acl }) } }];
    }
    case Op.setData:
      return [{ op: "setData", args: { path, data, version } }];
    case Op.delete:
      return [{ op: "delete", args: { path, version } }];
    default:
      return keeperOps ?? [];
  }
}

/** A fact as the rest of a sentence that begins with the znode's path. */
function describeFact(fact: string, value: Facts[string]): string {
  if (fact === "exists") return value ? "exists" : "does not exist";
  if (fact === "data") return `has the data ${quote(value as string | null)}`;
  if (fact === "created") return `has had ${value} children`;
  return `has the ${fact} ${fact.endsWith("zxid") ? hex(value as number) : value}`;
}

function plus(value: Facts[string], added: number): number | undefined {
  return typeof value === "number" ? value + added : undefined;
}

function sizeOf(data: string | null): number {
  return sizeOfValue(data ?? "");
}
