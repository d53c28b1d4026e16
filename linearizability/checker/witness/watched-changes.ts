/** Collects the changes of all watched paths during the replay. */
import type { Change } from "../../../spec/models/znode-tree.ts";
import { parentOf } from "../../../spec/models/znode-tree.ts";
import type { History } from "../../history/history.ts";
import { Op } from "../../history/operations.ts";
import type { Timeline } from "./timeline.ts";
import type { UncertainState } from "./uncertain-state.ts";

export interface WatchedChange {
  readonly zxid: number;
  readonly kind: Change["kind"];
  readonly path: string;
}

export class WatchedChanges {
  /** By path, in order. */
  readonly #changes = new Map<string, WatchedChange[]>();
  /** All changes below the roots of recursive watches. */
  readonly #below = new Map<string, WatchedChange[]>();

  readonly #uncertain: UncertainState;

  /** Prepares for all watches in the history. */
  constructor({ operations }: History, { uncertain }: Timeline) {
    this.#uncertain = uncertain;
    for (let i = 0; i < operations.count; i++) {
      const recursive =
        operations.op[i] === Op.addWatch && operations.extra[i]!.watches === "persistentRecursive";
      if (recursive) {
        this.#below.set(operations.path[i]!, []);
      } else if (operations.watch[i] === 1 || operations.op[i] === Op.addWatch) {
        this.#changes.set(operations.path[i]!, []);
      }
    }
  }

  note(zxid: number, changes: readonly Change[]): void {
    if (this.#changes.size === 0 && this.#below.size === 0) return;
    for (const { kind, path } of changes) {
      this.#changes.get(path)?.push({ zxid, kind, path });
      if (kind === "childrenChanged" || this.#below.size === 0) continue;
      for (let root = path; root !== ""; root = root === "/" ? "" : parentOf(root)) {
        this.#below.get(root)?.push({ zxid, kind, path });
      }
    }
  }

  /** Whether watches on this path can be judged. */
  isCertain(path: string, recursive: boolean): boolean {
    return !this.#uncertain.hidesChanges(path, recursive);
  }

  of(path: string): readonly WatchedChange[] {
    return this.#changes.get(path) ?? [];
  }

  /** Changes of the path and everything below it, without childrenChanged. */
  below(root: string): readonly WatchedChange[] {
    return this.#below.get(root) ?? [];
  }
}
