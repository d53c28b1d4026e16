/**
 * Servers apply txns, lag, lead and copy each other in any order, while the tree of one of them
 * goes wrong.
 */
import { expect, test } from "vitest";
import { divergenceOf } from "../../../spec/suspicion/divergence.ts";
import { epochOf, makeZxid, type ServerId, type Zxid } from "../../../spec/vocabulary.ts";
import { Random } from "../../testing/random.ts";
import { DigestAgreement } from "./digest-agreement.ts";

const RIGHT = 0;

class Ensemble {
  /** `tree` stands for the difference from the right one. `applied` counts txns. */
  readonly servers = [1, 2, 3].map((id) => ({
    id: id as ServerId,
    tree: RIGHT,
    applied: 0,
    agreement: new DigestAgreement(),
  }));
  readonly #txns: { readonly zxid: Zxid; readonly digest: number }[] = [];
  #leader = this.servers[0]!;
  #zxid = makeZxid(1, 0);

  write(absent?: number): void {
    const present = this.servers.filter(
      (server, index) => index !== absent || server === this.#leader,
    );
    for (const { id } of present) {
      if (this.servers[id - 1]!.applied < this.#txns.length) this.diff(id - 1);
    }
    this.#txns.push({ zxid: ++this.#zxid as Zxid, digest: this.#leader.tree });
    for (const { id } of present) this.#apply(id - 1, true);
  }

  diff(index: number): void {
    this.servers[index]!.agreement.forgetDissent();
    this.#apply(index, false);
  }

  /** For the leader, it is a restart from a new snapshot. */
  snap(index: number): void {
    Object.assign(this.servers[index]!, {
      tree: this.#leader.tree,
      applied: this.#txns.length,
      agreement: new DigestAgreement(),
    });
  }

  elect(index: number): void {
    this.diff(index);
    this.#leader = this.servers[index]!;
    this.#zxid = makeZxid(epochOf(this.#zxid) + 1, 0);
    for (const { agreement } of this.servers) agreement.forgetDissent();
  }

  get outvoted() {
    const all = this.servers.map(({ id, agreement }) => ({ id, ...agreement.comparison }));
    const quorum = { voters: all.map(({ id }) => id) };
    return this.servers.filter(
      (_, index) => divergenceOf(quorum, all[index]!, all.toSpliced(index, 1)) !== null,
    );
  }

  #apply(index: number, isExact: boolean): void {
    const server = this.servers[index]!;
    for (const { zxid, digest } of this.#txns.slice(server.applied)) {
      if (digest === server.tree) {
        server.agreement.recordAgreement(zxid);
      } else {
        server.agreement.recordDifference(zxid, isExact ? { hi: 0, lo: server.tree } : null);
      }
    }
    server.applied = this.#txns.length;
  }
}

test("a wrong tree and its copies never outvote a right one", () => {
  let verdicts = 0;

  for (let seed = 1; seed <= 20_000; seed++) {
    const random = new Random(seed);
    const ensemble = new Ensemble();
    const faultAt = random.below(6);

    for (let step = 0; step < 14; step++) {
      if (step === faultAt) random.pick(ensemble.servers).tree = 1;
      if (random.chance(0.3)) {
        ensemble.write();
      } else {
        ensemble[random.pick(["write", "diff", "snap", "elect"] as const)](random.below(3));
      }

      const { outvoted } = ensemble;
      verdicts += outvoted.length;
      if (outvoted.some(({ tree }) => tree === RIGHT)) expect.fail(`seed ${seed}, step ${step}`);
    }
  }

  expect(verdicts).toBeGreaterThan(1000);
});

test.for([0, 1, 2].flatMap((wrong) => [null, 0, 1, 2].map((next) => ({ wrong, next }))))(
  "server $wrong is outvoted at the next txn after its tree has gone wrong, with the next leader $next",
  ({ wrong, next }) => {
    const ensemble = new Ensemble();
    ensemble.write();
    ensemble.servers[wrong]!.tree = 1;
    if (next !== null) ensemble.elect(next);
    ensemble.write();
    expect(ensemble.outvoted).toEqual([ensemble.servers[wrong]]);
  },
);
