/**
 * Finds the znodes that the server must delete by itself, without searching the tree: the ephemeral
 * nodes of a session that closes, container nodes, and TTL nodes. All of them are "owned": the
 * `ephemeralOwner` of their stored stat is not 0.
 *
 * There is one doubly linked list per session, one of all containers and one of all TTL nodes. The
 * links are the fields NEXT_OWNED and PREVIOUS_OWNED of the nodes' own records, so a list needs no
 * memory per node.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";
import { joinHalves, kindOfOwner, ttlOf } from "./ephemeral-owner.ts";
import { NEXT_OWNED, NO_NODE, OWNER, PREVIOUS_OWNED, type Znode } from "./store/znode-records.ts";
import type { ZnodeStore } from "./store/znode-store.ts";

/** The ephemeral nodes of one session, whose id has the halves `high` and `low`. */
interface SessionNodes {
  readonly high: number;
  readonly low: number;
  first: Znode;
  count: number;
  /** Total length of the nodes' paths. */
  pathBytes: number;
}

/** The lists of owned nodes. Each node must be passed to `add` and `remove`, whatever its kind. */
export class OwnedNodes {
  readonly #store: ZnodeStore;
  readonly #extendedTypes: boolean;
  readonly #bySession = new Map<bigint, SessionNodes>();

  /** The session's list that was changed last. One txn may change it thousands of times. */
  #recent: SessionNodes | null = null;

  /** Total length of the paths of all ephemeral nodes. */
  ephemeralPathBytes = 0;

  containerCount = 0;

  #firstContainer = NO_NODE;
  #firstTtl = NO_NODE;
  #ephemerals = 0;

  /** The next node of each running `nodesOf`. `remove` advances a cursor whose node goes away. */
  readonly #cursors = new Set<{ node: Znode }>();

  constructor(store: ZnodeStore, extendedTypes: boolean) {
    this.#store = store;
    this.#extendedTypes = extendedTypes;
  }

  get ephemeralCount(): number {
    return this.#ephemerals;
  }

  /** Sessions that own nodes. */
  sessions(): Iterable<SessionId> {
    return this.#bySession.keys() as Iterable<SessionId>;
  }

  /** The first of the session's ephemeral nodes; NO_NODE if it has none. */
  firstOf(session: bigint): Znode {
    return this.#bySession.get(session)?.first ?? NO_NODE;
  }

  /** Number of the session's nodes. */
  countOf(session: bigint): number {
    return this.#bySession.get(session)?.count ?? 0;
  }

  /** Total length of the paths of the session's nodes. */
  pathBytesOf(session: bigint): number {
    return this.#bySession.get(session)?.pathBytes ?? 0;
  }

  /** Whether the node has a TTL. */
  hasTtl(node: Znode): boolean {
    const high = this.#store.word(node, OWNER);
    return kindOfOwner(high, this.#store.word(node, OWNER + 1), this.#extendedTypes) === "ttl";
  }

  /** The next node in the same list; NO_NODE at the end. */
  next(node: Znode): Znode {
    return this.#store.word(node, NEXT_OWNED) as Znode;
  }

  /**
   * Yields the session's ephemeral nodes. The tree may change between two nodes. An iteration that
   * has begun must be finished or closed, or its cursor is never released.
   */
  *nodesOf(session: bigint): Generator<Znode> {
    const cursor = { node: this.firstOf(session) };
    this.#cursors.add(cursor);

    try {
      for (let { node } = cursor; node !== NO_NODE; node = cursor.node) {
        cursor.node = this.next(node);
        yield node;
      }
    } finally {
      this.#cursors.delete(cursor);
    }
  }

  /** Adds a node to the list for its OWNER, which must be set. Persistent nodes are ignored. */
  add(node: Znode): void {
    const high = this.#store.word(node, OWNER);
    const low = this.#store.word(node, OWNER + 1);

    switch (kindOfOwner(high, low, this.#extendedTypes)) {
      case "persistent":
        return;

      case "container":
        this.#firstContainer = this.#push(node, this.#firstContainer);
        this.containerCount++;
        return;

      case "ttl":
        this.#firstTtl = this.#push(node, this.#firstTtl);
        return;

      case "ephemeral": {
        const list = this.#listOf(high, low);
        list.first = this.#push(node, list.first);
        this.#updateTotals(list, node, 1);
      }
    }
  }

  /** Takes a node out of its list. It must be called while the node is still in the store. */
  remove(node: Znode): void {
    const high = this.#store.word(node, OWNER);
    const low = this.#store.word(node, OWNER + 1);
    const kind = kindOfOwner(high, low, this.#extendedTypes);
    if (kind === "persistent") return;

    if (kind === "ephemeral") this.#updateTotals(this.#listOf(high, low), node, -1);
    if (kind === "container") this.containerCount--;

    const next = this.next(node);
    if (this.#cursors.size > 0) {
      for (const cursor of this.#cursors) if (cursor.node === node) cursor.node = next;
    }

    // Unlink the node. If it was the first, its list gets a new head; a session's list that becomes
    // empty is dropped.
    const previous = this.#store.word(node, PREVIOUS_OWNED) as Znode;
    if (next !== NO_NODE) this.#store.setWord(next, PREVIOUS_OWNED, previous);
    if (previous !== NO_NODE) {
      this.#store.setWord(previous, NEXT_OWNED, next);
    } else if (kind === "container") {
      this.#firstContainer = next;
    } else if (kind === "ttl") {
      this.#firstTtl = next;
    } else if (next !== NO_NODE) {
      this.#listOf(high, low).first = next;
    } else {
      this.#bySession.delete(joinHalves(high, low));
      this.#recent = null;
    }
  }

  forEachContainer(visit: (node: Znode) => void): void {
    for (let node = this.#firstContainer; node !== NO_NODE; node = this.next(node)) visit(node);
  }

  forEachTtl(visit: (node: Znode, ttlMs: number) => void): void {
    for (let node = this.#firstTtl; node !== NO_NODE; node = this.next(node)) {
      visit(node, ttlOf(this.#store.word(node, OWNER), this.#store.word(node, OWNER + 1)));
    }
  }

  /** Called when the tree was emptied. */
  reset(): void {
    for (const cursor of this.#cursors) cursor.node = NO_NODE;
    this.#bySession.clear();
    this.#firstContainer = NO_NODE;
    this.#firstTtl = NO_NODE;
    this.#ephemerals = 0;
    this.containerCount = 0;
    this.ephemeralPathBytes = 0;
    this.#recent = null;
  }

  /** The list of the session whose id has these halves. It is created if the session has none. */
  #listOf(high: number, low: number): SessionNodes {
    if (this.#recent?.high === high && this.#recent.low === low) return this.#recent;

    const session = joinHalves(high, low);
    const existing = this.#bySession.get(session);
    this.#recent = existing ?? { high, low, first: NO_NODE, count: 0, pathBytes: 0 };
    if (existing === undefined) this.#bySession.set(session, this.#recent);
    return this.#recent;
  }

  /** Counts an ephemeral node that was added (1) or is removed (-1). */
  #updateTotals(list: SessionNodes, node: Znode, change: 1 | -1): void {
    const bytes = change * this.#store.pathBytes(node);
    list.count += change;
    list.pathBytes += bytes;
    this.ephemeralPathBytes += bytes;
    this.#ephemerals += change;
  }

  /** Links `node` in front of `first`, and returns it as the new head of the list. */
  #push(node: Znode, first: Znode): Znode {
    this.#store.setWord(node, NEXT_OWNED, first);
    this.#store.setWord(node, PREVIOUS_OWNED, NO_NODE);
    if (first !== NO_NODE) this.#store.setWord(first, PREVIOUS_OWNED, node);
    return node;
  }
}
