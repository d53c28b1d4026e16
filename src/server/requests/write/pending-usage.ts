/** Change of a quota's usage by prepared txns. */
export interface Usage {
  bytes: number;
  count: number;
}

interface Change extends Usage {
  readonly zxid: number;
  /** The quota's znode. */
  readonly quota: number;
}

const NOTHING: Readonly<Usage> = { bytes: 0, count: 0 };

/**
 * The future usage of quotas: prepared writes that are not applied yet count too, so that concurrent writes cannot
 * exceed a hard limit.
 */
export class PendingUsage {
  /** In zxid order. */
  readonly changes: Change[] = [];
  readonly #sums = new Map<number, Usage>();
  #checkpoint = 0;

  of(quota: number): Readonly<Usage> {
    return this.#sums.get(quota) ?? NOTHING;
  }

  add(quota: number, bytes: number, count: number, zxid: number): void {
    this.changes.push({ quota, bytes, count, zxid });
    this.#count(quota, bytes, count);
  }

  /** To be called when the database has applied everything up to `zxid`. */
  applied(zxid: number): void {
    const changes = this.changes;
    const left = changes.findIndex((change) => change.zxid > zxid);
    for (const { quota, bytes, count } of changes.splice(0, left < 0 ? changes.length : left))
      this.#count(quota, -bytes, -count);
  }

  /** From now on changes can be reverted. */
  begin(): void {
    this.#checkpoint = this.changes.length;
  }

  rollBack(): void {
    for (const { quota, bytes, count } of this.changes.splice(this.#checkpoint)) this.#count(quota, -bytes, -count);
  }

  reset(): void {
    this.changes.length = 0;
    this.#sums.clear();
  }

  #count(quota: number, bytes: number, count: number): void {
    const sum = this.#sums.get(quota) ?? { ...NOTHING };
    sum.bytes += bytes;
    sum.count += count;
    if (sum.bytes === 0 && sum.count === 0) this.#sums.delete(quota);
    else this.#sums.set(quota, sum);
  }
}
