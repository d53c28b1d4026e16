/**
 * Generates the requests of the fuzzer (`npm run check -- fuzz`). They follow the client protocol's
 * grammar, but have extreme sizes, counts and names, and some are corrupted.
 */

import * as op from "../../harness/wire/raw-requests.ts";
import type { Acl } from "../../spec/vocabulary.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { FEATURE_FLAGS_PATH } from "../../src/common/protocol/keeper.ts";
import { AddWatchMode, OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Random } from "../../src/testing/random.ts";

const COUNTS = [0, 1, 2, 30, 700, 6000];
const LENGTHS = [1, 20, 900, 30_000, 400_000];
const HOSTILE_INTS = [-1, -2, 0, 1, 0x7fffffff, -0x80000000, 0x00ffffff, 65_536];
const NAMES = ["a", "b", "é", "\u001b[2J", "\u202e", "%s", "zookeeper", ".", ""];

/**
 * The maximum size of a request: slightly above the server's limit, which is therefore exceeded now
 * and then.
 */
const MAX_BYTES = 1_060_000;

export class HostileRequests {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The record of one request, sometimes with a wrong number in it. */
  next(): op.RawRequest {
    const request = this.#request();
    const [type, write] = request;
    const writer = new JuteWriter();
    write(writer);
    const record = Buffer.from(writer.take().subarray(0, MAX_BYTES));

    if (record.length >= 4 && this.#random.chance(0.15)) {
      const at = this.#random.below(Math.min(record.length - 3, 200));
      record.writeInt32BE(this.#random.pick(HOSTILE_INTS), at);
    }

    return [type, (w) => w.raw(record)];
  }

  #request(): op.RawRequest {
    const path = this.#path();
    const isKeepers = this.#random.chance(0.5);

    switch (this.#random.below(19)) {
      case 0:
        return op.create(path, {
          data: Buffer.alloc(this.#length()),
          flags: this.#random.below(4),
        });
      case 1:
        return op.create(path, { acl: this.#acl() });
      case 2:
        return op.setAcl(path, this.#acl());
      case 3:
        return op.setData(path, Buffer.alloc(this.#length()));
      case 4:
        return op.remove(path);
      case 5:
        return op.multi(this.#changes());
      case 6:
        return op.multi(
          this.#many(() => (isKeepers ? this.#keeperRead(this.#path()) : this.#read(this.#path()))),
          OpCode.multiRead,
        );
      case 7:
        return op.setWatches(this.#random.below(9), this.#paths(), this.#paths(), this.#paths());
      case 8:
        return op.addWatch(
          path,
          this.#random.pick([AddWatchMode.persistent, AddWatchMode.persistentRecursive, 7]),
        );
      case 9:
        return op.plain(
          this.#random.pick([OpCode.getEphemerals, OpCode.getAllChildrenNumber]),
          path,
        );
      case 10:
        return op.auth("digest", `user${this.#random.below(400)}:x`);
      case 11:
        return op.sync(path);
      case 12:
        return op.getAcl(path);
      case 13:
        return op.removeWatches(path, this.#random.below(5));
      case 14:
        return op.ping;
      case 15:
        return this.#keeperChange(path);
      case 16:
        return op.multi(this.#many(() => this.#keeperChange(this.#path())));
      case 17:
        return isKeepers
          ? this.#keeperRead(path)
          : op.keeper("listRecursive", {
              path: this.#random.pick([path, "/"]),
              limit: 2 ** 32 - 1,
            });
      default:
        return this.#read(path);
    }
  }

  #read(path: string): op.RawRequest {
    const watch = this.#random.chance(0.5);
    return this.#random.pick([
      op.getData(path, watch),
      op.exists(path, watch),
      op.getChildren(path, watch),
    ]);
  }

  /** A read of ClickHouse Keeper that can be part of a multiRead. */
  #keeperRead(given: string): op.RawRequest {
    const random = this.#random;
    const path = random.pick([given, "/"]);
    const list = { path, watch: random.chance(0.5), kind: random.below(4) };

    return random.pick([
      op.keeper("filteredList", list),
      op.keeper("listWithData", { ...list, withStat: true, withData: random.chance(0.5) }),
      op.getData(FEATURE_FLAGS_PATH),
      op.exists(path),
    ]);
  }

  /** An op that ClickHouse Keeper adds to a multi. Most succeed, whatever the tree is. */
  #keeperChange(path: string): op.RawRequest {
    const random = this.#random;
    const flags = random.below(2);

    return random.pick([
      op.keeper("createIfNotExists", { path, data: null, acl: op.OPEN, flags }),
      op.keeper("removeRecursive", { path, limit: random.pick([1, 1000, 2 ** 32 - 1]) }),
      op.keeper("tryRemove", { path, version: -1 }),
      op.keeper("checkNotExists", { path, version: 7 }),
      op.keeper("checkStat", { path, version: -1, stat: op.ANY_STAT }),
    ]);
  }

  /** Mostly changes that succeed together: new names below the root. */
  #changes(): op.RawRequest[] {
    const prefix = `/m${this.#random.below(1000)}-`;
    let made = 0;
    return this.#many(() => {
      const path = `${prefix}${made++}`;
      return this.#random.chance(0.001)
        ? op.check(path)
        : op.create(path, { flags: this.#random.chance(0.5) ? 1 : 0 });
    });
  }

  #acl(): Acl[] {
    return this.#many((i) => {
      const scheme = this.#random.pick(["auth", "digest", "digest", "ip", "world"]);
      const id = { auth: "", digest: `u${i}:x`, ip: `10.0.${i % 256}.0/24`, world: "anyone" }[
        scheme
      ] as string;
      return { perms: 1 + this.#random.below(31), scheme, id };
    });
  }

  #paths(): string[] {
    return this.#many(() => this.#path());
  }

  /** Usually one of a few short paths, so that requests affect each other's nodes. */
  #path(): string {
    const kind = this.#random.next();
    if (kind < 0.9) return `/${this.#random.pick(NAMES)}`;
    if (kind < 0.97) return `/${this.#random.pick(NAMES)}/${this.#random.pick(NAMES)}`;
    const length = this.#length();
    return kind < 0.985 ? `/${"x".repeat(length)}` : "/a".repeat(Math.ceil(length / 2));
  }

  #many<T>(make: (index: number) => T): T[] {
    const count = this.#random.pick(COUNTS);
    const values: T[] = [];
    for (let i = 0; i < count; i++) values.push(make(i));
    return values;
  }

  /** Prefers small lengths. */
  #length(): number {
    return this.#random.pick(LENGTHS.slice(0, 1 + this.#random.below(LENGTHS.length)));
  }
}
