import { parentOf } from "../../../../spec/models/znode-tree.ts";
import type { History } from "../../../history/history.ts";
import { effectsOf } from "../requests/effects.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { subjectOfWrite } from "./violated-property.ts";

export class Differences {
  /** The number of differences that were reported. */
  count = 0;

  /** The last operation that differed from the reference tree. */
  wrongOp = -1;

  readonly #history: History;
  readonly #timeline: Timeline;

  /**
   * Znodes with a reported violation. They get no second one, since one wrong answer often causes
   * others.
   */
  readonly #blamed = new Set<string>();

  /** Znodes that may exist on the servers and not in the reference tree, or the other way round. */
  readonly #diverged = new Set<string>();

  constructor(history: History, timeline: Timeline) {
    this.#history = history;
    this.#timeline = timeline;
  }

  /**
   * Records that an operation was wrong. Returns true if it is the first for its znode, and is to
   * be reported.
   */
  recordWrongOp(i: number): boolean {
    const path = subjectOfWrite(this.#history, i);
    this.wrongOp = i;
    if (this.#blamed.has(path) || this.#diverged.has(parentOf(path))) return false;

    this.#blamed.add(path);
    this.count++;
    return true;
  }

  /**
   * Called when the servers have done something other than the reference tree. Marks the affected
   * znodes, so that answers that follow from what the servers did are not reported as well.
   */
  diverge(i: number, zxid: number): void {
    for (const effect of effectsOf(this.#history.operations, i)) {
      this.#blamed.add(effect.path);
      this.#timeline.uncertain.add(effect, zxid);
      if (effect.kind !== "create" && effect.kind !== "delete") continue;
      this.#blamed.add(parentOf(effect.path));
      this.#diverged.add(effect.path);
    }
  }
}
