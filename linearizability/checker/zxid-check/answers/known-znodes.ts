/**
 * What the answers so far have shown of each znode, for the partial zxid check
 * (partly-known-tree.ts). Nothing is assumed about a znode before an answer shows it. From then on,
 * its facts hold until a recorded write changes them, or until a hidden txn may have
 * (hidden-txns.ts).
 *
 * Even across hidden txns, a Stat reveals much. Each of its three zxids names the last change of
 * one aspect of the znode. If that zxid is the same as before, the aspect must be unchanged, and
 * neither that zxid nor a version may ever go back.
 */
import { parentOf } from "../../../../spec/models/znode-tree.ts";
import type { Acl } from "../../../../spec/vocabulary.ts";
import type { HiddenTxns } from "../timeline/hidden-txns.ts";

/** The facts of one aspect, by the names that they have in a Stat. undefined means unknown. */
export type Facts = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** An answered operation, and its place in the order of zxids. */
export interface Moment {
  readonly op: number;
  readonly zxid: number;
}

const NEVER_SEEN: Moment = { op: -1, zxid: Number.NEGATIVE_INFINITY };

/** An answer has a value for a fact that it cannot have. */
export interface Contradiction {
  readonly path: string;
  readonly fact: string;
  readonly actual: Facts[string];

  /**
   * - changed: the value must be `expected`, since nothing can have changed it.
   * - older: the value must be at least `expected`.
   * - impossible: the value is a zxid at which nothing can have changed the znode.
   */
  readonly kind: "changed" | "older" | "impossible";
  readonly expected?: Facts[string];

  /** The earlier answer that it contradicts. */
  readonly earlier: Moment;
}

/** The facts of a znode that change together. `stamp` names the one that has the zxid of that. */
export class Aspect {
  readonly stamp: "czxid" | "mzxid" | "pzxid";
  facts: Facts = {};

  /** When the facts were last known to hold. */
  confirmed = NEVER_SEEN;

  /** The zxid of its newest known change, and the answer that has shown it. */
  changedAt = 0;
  changeShown = NEVER_SEEN;

  readonly node: KnownZnode;

  constructor(node: KnownZnode, stamp: Aspect["stamp"]) {
    this.node = node;
    this.stamp = stamp;
  }
}

export class KnownZnode {
  /** exists, czxid, ctime and ephemeralOwner. */
  readonly life: Aspect = new Aspect(this, "czxid");

  /** mzxid, mtime, version, data and dataLength. */
  readonly value: Aspect = new Aspect(this, "mzxid");

  /** pzxid, cversion, numChildren, and `created`: the number of the next sequential child. */
  readonly children: Aspect = new Aspect(this, "pzxid");

  /** Lower limits of the versions, for as long as the znode has this czxid. */
  least = { czxid: -1, version: 0, cversion: 0, shown: NEVER_SEEN };

  /** The paths of the children that existed when they were last seen. */
  readonly present = new Set<string>();

  /** When all its children were last known. */
  listed: Moment | null = null;

  /** The ACL that a recorded write has given it. */
  acl: readonly Acl[] | undefined;

  /** The recorded create that has made it; -1 if there is none, or if a server may remove it. */
  createdBy = -1;

  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }
}

export interface KnownZnodesOptions {
  readonly hidden: HiddenTxns;

  /** Those facts of an aspect that no hidden txn up to this moment can have changed. */
  lastingFacts(aspect: Aspect, now: Moment): Facts;

  contradicted(contradiction: Contradiction): void;
}

export class KnownZnodes {
  readonly #nodes = new Map<string, KnownZnode>();
  readonly #options: KnownZnodesOptions;

  constructor(options: KnownZnodesOptions) {
    this.#options = options;
  }

  at(path: string): KnownZnode {
    const known = this.#nodes.get(path);
    if (known !== undefined) return known;

    const node = new KnownZnode(path);
    this.#nodes.set(path, node);

    // A znode that is mentioned for the first time was not in its parent's last list.
    const listed = path === "/" ? null : this.at(parentOf(path)).listed;
    if (listed !== null) {
      node.life.facts = { exists: false };
      node.life.confirmed = listed;
    }
    return node;
  }

  /** The facts of an aspect that certainly hold at this moment. */
  certain(aspect: Aspect, now: Moment): Facts {
    const { hidden, lastingFacts } = this.#options;
    const hasGap = hidden.between(aspect.confirmed.zxid, now.zxid);
    return hasGap ? lastingFacts(aspect, now) : aspect.facts;
  }

  /** Compares what an answer shows of an aspect with what is known, and then adopts it. */
  observe(aspect: Aspect, seen: Facts, now: Moment): void {
    const { path } = aspect.node;
    const stamp = seen[aspect.stamp] as number | undefined;
    const hasSameStamp = stamp !== undefined && stamp === aspect.facts[aspect.stamp];
    const before = hasSameStamp ? aspect.facts : this.certain(aspect, now);

    const contradiction = this.#ofStamp(aspect, stamp, now) ?? ofFacts(aspect, before, seen);
    if (contradiction !== null) this.#options.contradicted({ path, ...contradiction });

    const facts = contradiction === null ? { ...before } : {};
    for (const fact in seen) if (seen[fact] !== undefined) facts[fact] = seen[fact];
    this.#adopt(aspect, facts, now);
  }

  /** A recorded write has changed an aspect, so that it now has these facts. */
  change(aspect: Aspect, facts: Facts, now: Moment): void {
    this.#adopt(aspect, { ...facts, [aspect.stamp]: now.zxid }, now);
  }

  /** Checks that the versions in a Stat have not gone back. */
  observeVersions(node: KnownZnode, stat: Facts, now: Moment): void {
    const { czxid, version, cversion } = stat;
    if (typeof czxid !== "number" || typeof version !== "number" || typeof cversion !== "number") {
      return;
    }

    const { least, path } = node;
    const seen = { version, cversion };
    const fact = (["version", "cversion"] as const).find((name) => seen[name] < least[name]);
    if (fact !== undefined && czxid === least.czxid) {
      const values = { actual: seen[fact], expected: least[fact] };
      this.#options.contradicted({ path, fact, kind: "older", ...values, earlier: least.shown });
    }
    node.least = { czxid, ...seen, shown: now };
  }

  #adopt(aspect: Aspect, facts: Facts, now: Moment): void {
    aspect.facts = facts;
    aspect.confirmed = now;

    const stamp = facts[aspect.stamp];
    if (typeof stamp === "number" && stamp > aspect.changedAt) {
      aspect.changedAt = stamp;
      aspect.changeShown = now;
    }
  }

  #ofStamp(
    aspect: Aspect,
    stamp: number | undefined,
    now: Moment,
  ): Omit<Contradiction, "path"> | null {
    const { changedAt, changeShown, confirmed } = aspect;
    if (stamp === undefined || stamp === changedAt) return null;

    const about = { fact: aspect.stamp, actual: stamp };
    if (stamp < changedAt) {
      return { ...about, kind: "older", expected: changedAt, earlier: changeShown };
    }

    // The znode has changed, and no recorded write has done that. It takes a hidden txn, which must
    // come after the last answer that still showed the old stamp.
    const wasMissed = aspect.facts[aspect.stamp] !== undefined && stamp <= confirmed.zxid;
    const isPossible = stamp <= now.zxid && this.#options.hidden.has(stamp) && !wasMissed;
    return isPossible ? null : { ...about, kind: "impossible", earlier: confirmed };
  }
}

function ofFacts(aspect: Aspect, before: Facts, seen: Facts): Omit<Contradiction, "path"> | null {
  for (const fact in seen) {
    const expected = before[fact];
    const actual = seen[fact];
    if (expected === undefined || actual === undefined || expected === actual) continue;

    return { fact, actual, kind: "changed", expected, earlier: aspect.confirmed };
  }
  return null;
}
