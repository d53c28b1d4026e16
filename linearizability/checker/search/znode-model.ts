/**
 * The model of znodes against which the search tests an order: value and version in one state (as
 * in Jepsen's test of etcd), existence, and the counter for sequential children. Registers, sets,
 * queues and locks can all be expressed with it. It was written from the programmer's guide and
 * shares no code with the other algorithm (the zxid check) and its reference tree.
 *
 * Errors are names such as "NONODE", and "" is success. `i` is the index of an operation in the
 * history, and `index` that of an entry in the search.
 */
import type { SubOperation, SubResult } from "../../history/format.ts";
import { MODES } from "../../history/format.ts";
import { isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import { LostVersions } from "./lost-versions.ts";
import { isEphemeral, isSelfDeleting, isSequential, parentOf } from "./partitions.ts";
import type { Entry, Problem, Step } from "./problem.ts";
import { SeenChildren } from "./seen-children.ts";
import { SeenVersions } from "./seen-versions.ts";
import { mix } from "./state-cache.ts";
import type { Model } from "./wgl.ts";

export interface Node {
  readonly path: string;
  readonly data: string | null;
  readonly version: number;
  /** Session of an ephemeral node; LEADER for one that the leader may delete; otherwise 0. */
  readonly owner: number;
  /** Number of children created so far. */
  readonly created: number;
  readonly children: number;
}

const LEADER = -1;

/** A path with its node before a change; undefined if there was none. */
type Undo = readonly [path: string, node: Node | undefined];

/** The length of the number in a sequential name. */
const SEQUENCE_DIGITS = 10;

/**
 * The answer is possible in this state, but the operation would change a version that another
 * operation has yet to see.
 */
const OUT_OF_PLACE = "out of place";

/** The end of a session is represented in the state by a node whose name no znode can have. */
function endMark(session: number): string {
  return `end of ${session}`;
}

export class ZnodeModel implements Model {
  high = 0;
  low = 0;

  /** The result of the last write that was tried: its error, and the name of a new node. */
  lastErr = "";
  lastCreated = "";

  readonly #operations: Operations;
  readonly #entries: readonly Entry[];
  readonly #steps: readonly Step[];
  readonly #nodes = new Map<string, Node>();

  /** Nodes outside of the partition, which are assumed to exist. */
  readonly #assumedPaths: ReadonlySet<string>;

  readonly #undo: Undo[] = [];

  /** Length of #undo before each applied entry. */
  readonly #marks: number[] = [];

  /** By session: paths that it may own. */
  readonly #owned = new Map<number, Set<string>>();

  /** Caches the hashes of paths and values. */
  readonly #hashes = new Map<string, number>();

  /** Rules that reject hopeless orders early. */
  readonly #seen: SeenVersions;
  readonly #children: SeenChildren;
  readonly #lost: LostVersions;

  readonly #applied: number[] = [];

  /** `assumedPaths`: znodes that are assumed to exist, such as parents in other partitions. */
  constructor(
    operations: Operations,
    { entries, steps, assumedPaths }: Pick<Problem, "entries" | "steps" | "assumedPaths">,
  ) {
    this.#operations = operations;
    this.#entries = entries;
    this.#steps = steps;
    this.#assumedPaths = assumedPaths;
    this.#seen = new SeenVersions(operations, steps);
    this.#children = new SeenChildren(operations, steps);
    this.#lost = new LostVersions(operations, entries, steps);

    for (const path of ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"]) {
      this.#replace(path, { path, data: "", version: 0, owner: 0, created: 0, children: 0 });
    }
    this.#replace("/", { ...this.#nodes.get("/")!, children: 1 });
    this.#replace("/zookeeper", { ...this.#nodes.get("/zookeeper")!, children: 2 });
  }

  apply(index: number): boolean {
    const mark = this.#undo.length;
    const step = this.#steps[index]!;
    if (step.kind === "op") this.#seen.count(step.op, -1);
    this.#lost.mark(index, true);

    if (
      this.#step(step) &&
      (!this.#entries[index]!.optional || this.#fitsLaterLists(mark)) &&
      this.#lost.canFollow(index, (path) => this.#nodes.get(path)?.version ?? -1)
    ) {
      if (step.kind === "op") this.#children.count(step.op, -1);
      this.#marks.push(mark);
      this.#applied.push(index);
      return true;
    }

    this.#lost.mark(index, false);
    if (step.kind === "op") this.#seen.count(step.op, 1);
    this.#undoTo(mark);
    return false;
  }

  undo(): void {
    this.#undoTo(this.#marks.pop()!);

    const index = this.#applied.pop()!;
    const step = this.#steps[index]!;
    this.#lost.mark(index, false);
    if (step.kind === "op") {
      this.#seen.count(step.op, 1);
      this.#children.count(step.op, 1);
    }
  }

  /** The current state of a znode; undefined if it does not exist. */
  nodeAt(path: string): Node | undefined {
    return this.#nodes.get(path);
  }

  #step(step: Step): boolean {
    switch (step.kind) {
      case "op":
        return this.#operation(step.op);
      case "statement":
        return (
          step.existing.every((path) => this.#nodes.has(path)) &&
          !step.missing.some((path) => this.#nodes.has(path))
        );
      case "end":
        return this.#end(step);
      case "removal":
        return this.#nodes.get(step.path)?.owner === LEADER && this.#delete(step.path, -1) === "";
      case "milestone":
        return true;
    }
  }

  /**
   * Whether the changes since `mark` leave an explanation for the unordered lists of children. It
   * is asked only of optional entries, because the search cannot leave out the others.
   */
  #fitsLaterLists(mark: number): boolean {
    return this.#undo.slice(mark).every(([path, before]) => {
      if (!this.#nodes.has(path)) return this.#children.mayDelete(path);
      return before !== undefined || this.#children.mayCreate(path);
    });
  }

  /** Executes an operation, and returns whether the result is the one that its client received. */
  #operation(i: number): boolean {
    const { op, outcome, err, path, version, data, mode, session, created, extra } =
      this.#operations;
    const isAnswered = outcome[i] !== Outcome.info;
    const expectedErr = outcome[i] === Outcome.fail ? err[i]! : "";

    // A session that has ended cannot write.
    if (isWrite(op[i]!) && this.#nodes.has(endMark(session[i]!))) return false;

    switch (op[i]!) {
      case Op.getData:
      case Op.exists:
      case Op.getChildren:
        return !isAnswered || this.#read(i, expectedErr);

      case Op.create: {
        const done = this.#create(path[i]!, data[i]!, MODES[mode[i]!]!, session[i]!);
        this.lastCreated = done.path;
        if (!this.#fits(isAnswered, done.err, expectedErr)) return false;
        return (
          !isAnswered ||
          expectedErr !== "" ||
          (done.path === created[i] && this.#versionFits(i, done.path))
        );
      }

      case Op.delete:
        return this.#fits(isAnswered, this.#delete(path[i]!, version[i]!), expectedErr);
      case Op.setData:
        if (!this.#fits(isAnswered, this.#setData(path[i]!, data[i]!, version[i]!), expectedErr)) {
          return false;
        }
        return !isAnswered || expectedErr !== "" || this.#versionFits(i, path[i]!);

      default:
        return this.#multi(
          extra[i]!.ops ?? [],
          session[i]!,
          isAnswered,
          expectedErr,
          extra[i]!.results ?? [],
        );
    }
  }

  /**
   * Whether the model's error is the expected one. An operation with an unknown result may have
   * been refused too. It is then in the order only because later requests of its connection took
   * effect.
   */
  #fits(isAnswered: boolean, err: string, expectedErr: string): boolean {
    this.lastErr = err;
    return isAnswered ? err === expectedErr : err !== OUT_OF_PLACE;
  }

  #versionFits(i: number, path: string): boolean {
    const version = this.#operations.versionOf(i);
    return version === undefined || version === this.#nodes.get(path)?.version;
  }

  #read(i: number, expectedErr: string): boolean {
    const { op, path, data, extra } = this.#operations;
    const node = this.#nodes.get(path[i]!);

    if (node === undefined) return expectedErr === "NONODE";
    if (expectedErr !== "" || !this.#versionFits(i, path[i]!)) return false;
    if (op[i] === Op.getData) return node.data === data[i];

    if (op[i] !== Op.getChildren) return true;
    const names = extra[i]!.children ?? [];
    const below = path[i] === "/" ? "/" : `${path[i]}/`;
    if (names.length !== node.children || new Set(names).size !== names.length) return false;
    return names.every((name) => this.#nodes.has(below + name));
  }

  #create(
    requestedPath: string,
    data: string | null,
    mode: string,
    session: number,
  ): { err: string; path: string } {
    const parentPath = parentOf(requestedPath);
    const parent = this.#nodes.get(parentPath);
    if (parent === undefined && !this.#assumedPaths.has(parentPath))
      return { err: "NONODE", path: requestedPath };

    const suffix = isSequential(mode)
      ? String(parent?.created ?? 0).padStart(SEQUENCE_DIGITS, "0")
      : "";
    const path = requestedPath + suffix;
    if (this.#nodes.has(path)) return { err: "NODEEXISTS", path };
    if (parent !== undefined && parent.owner > 0) return { err: "NOCHILDRENFOREPHEMERALS", path };

    let owner = isEphemeral(mode) ? session : 0;
    if (isSelfDeleting(mode)) owner = LEADER;
    this.#put(path, { path, data, version: 0, owner, created: 0, children: 0 });
    if (owner > 0) this.#ownedBy(owner).add(path);

    if (parent !== undefined) {
      this.#put(parentPath, {
        ...parent,
        created: parent.created + 1,
        children: parent.children + 1,
      });
    }
    return { err: "", path };
  }

  #delete(path: string, version: number): string {
    const node = this.#nodes.get(path);
    if (node === undefined) return "NONODE";
    if (version !== -1 && version !== node.version) return "BADVERSION";
    if (node.children > 0) return "NOTEMPTY";
    this.#remove(path);
    return "";
  }

  #setData(path: string, data: string | null, version: number): string {
    const node = this.#nodes.get(path);
    if (node === undefined) return "NONODE";
    if (version !== -1 && version !== node.version) return "BADVERSION";

    const isOutOfPlace =
      !this.#seen.isNoLongerNeeded(path, node.version) ||
      this.#seen.hasOtherValue(path, node.version + 1, data);
    this.#put(path, { ...node, data, version: node.version + 1 });
    return isOutOfPlace ? OUT_OF_PLACE : "";
  }

  #multi(
    ops: readonly SubOperation[],
    session: number,
    isAnswered: boolean,
    expectedErr: string,
    results: readonly (SubResult | string)[],
  ): boolean {
    const mark = this.#undo.length;
    const hasResults = isAnswered && expectedErr === "" && results.length > 0;
    if (hasResults && results.length !== ops.length) return false;

    let isOutOfPlace = false;
    for (const [at, sub] of ops.entries()) {
      const { err, path } = this.#sub(sub, session);

      // That matters only if no later operation fails, because a refused multi changes nothing.
      if (err === OUT_OF_PLACE) {
        isOutOfPlace = true;
        continue;
      }

      const result = results[at];
      this.lastErr = err;
      if (err !== "") {
        this.#undoTo(mark);
        if (!isAnswered) return true;
        return err === expectedErr && (result === undefined || result === err);
      }

      if (!isAnswered || expectedErr !== "" || result === undefined || typeof result === "string")
        continue;
      if (result.path !== undefined && result.path !== path) return false;

      const version = result.stat?.version;
      if (version !== undefined && version !== this.#nodes.get(path)?.version) return false;
    }

    this.lastErr = isOutOfPlace && expectedErr === "" ? OUT_OF_PLACE : "";
    return expectedErr === "" && !isOutOfPlace;
  }

  #sub(sub: SubOperation, session: number): { err: string; path: string } {
    const { path } = sub.args;
    switch (sub.op) {
      case "create":
        return this.#create(path, sub.args.data, sub.args.mode, session);
      case "delete":
        return { err: this.#delete(path, sub.args.version), path };
      case "setData":
        return { err: this.#setData(path, sub.args.data, sub.args.version), path };
      case "check": {
        const node = this.#nodes.get(path);
        if (node === undefined) return { err: "NONODE", path };
        const fits = sub.args.version === -1 || sub.args.version === node.version;
        return { err: fits ? "" : "BADVERSION", path };
      }
    }
  }

  /**
   * Ends a session. Returns false for an uncertain end that deletes nothing, which explains no
   * answer.
   */
  #end({ session, certain, stopsWrites }: Step & { kind: "end" }): boolean {
    let removed = false;
    for (const path of this.#ownedBy(session)) {
      if (this.#nodes.get(path)?.owner !== session) continue;
      this.#remove(path);
      removed = true;
    }

    if (stopsWrites) {
      const path = endMark(session);
      this.#put(path, { path, data: null, version: 0, owner: 0, created: 0, children: 0 });
    }
    return removed || certain;
  }

  #ownedBy(session: number): Set<string> {
    let owned = this.#owned.get(session);
    if (owned === undefined) {
      owned = new Set();
      this.#owned.set(session, owned);
    }
    return owned;
  }

  #remove(path: string): void {
    this.#put(path, undefined);
    const parentPath = parentOf(path);
    const parent = this.#nodes.get(parentPath);
    if (parent !== undefined) this.#put(parentPath, { ...parent, children: parent.children - 1 });
  }

  /** Changes or deletes a node so that the change can be undone. */
  #put(path: string, node: Node | undefined): void {
    this.#undo.push([path, this.#nodes.get(path)]);
    this.#replace(path, node);
  }

  /** Undoes changes until the undo log has the length `mark`. */
  #undoTo(mark: number): void {
    while (this.#undo.length > mark) {
      const [path, node] = this.#undo.pop()!;
      this.#replace(path, node);
    }
  }

  #replace(path: string, node: Node | undefined): void {
    this.#toggle(this.#nodes.get(path));
    this.#toggle(node);
    if (node === undefined) {
      this.#nodes.delete(path);
    } else {
      this.#nodes.set(path, node);
    }
  }

  /**
   * Adds a node to the hash of the state, or removes it: that hash is the XOR of the nodes' hashes.
   */
  #toggle(node: Node | undefined): void {
    if (node === undefined) return;
    const name = this.#hash(node.path);
    const value = this.#hash(node.data ?? "\0null");
    const rest = mix(node.version, mix(node.owner, node.created));
    this.high ^= mix(name, mix(value, rest));
    this.low ^= mix(rest, mix(value, name));
  }

  #hash(text: string): number {
    let hash = this.#hashes.get(text);
    if (hash === undefined) {
      hash = 0;
      for (let at = 0; at < text.length; at++) hash = mix(hash, text.charCodeAt(at));
      this.#hashes.set(text, hash);
    }
    return hash;
  }
}
