/**
 * Derives from a write's request and answer what it does to each znode. A multi has several such
 * effects. They stand in for the txn where no log is available, above all in black-box mode.
 */
import type { SubOperation } from "../../../history/format.ts";
import { MODES } from "../../../history/format.ts";
import { Op, type Operations, STAT_WIDTH, StatOffset } from "../../../history/operations.ts";

/** The change of one znode by one write. */
export interface Effect {
  /** The index of the operation. */
  readonly op: number;

  readonly path: string;
  readonly kind: "create" | "set" | "delete" | "acl";
  readonly data: string | null;

  /** Index of the session that owns an ephemeral node, or 0. */
  readonly owner: number;

  /** Version after a setData, if the answer contains it. */
  readonly version: number | null;

  /** Whether `path` lacks the number of a sequential node, because the create was not answered. */
  readonly unnumbered: boolean;

  /** Whether servers may delete the node by themselves: a container, or a node with a TTL. */
  readonly isSelfDeleting: boolean;
}

const SEQUENCE_DIGITS = 10;
const DIGIT_ZERO = 0x30;
const DIGIT_NINE = 0x39;

/** The changes by operation `i` if it succeeds, in order. Empty for reads and for closeSession. */
export function effectsOf(operations: Operations, i: number): Effect[] {
  const plain = {
    op: i,
    data: null,
    owner: 0,
    version: null,
    unnumbered: false,
    isSelfDeleting: false,
  };
  const path = operations.path[i]!;
  const data = operations.data[i]!;
  const results = operations.extra[i]!.results;
  const session = operations.session[i]!;

  switch (operations.op[i]!) {
    case Op.create:
      return [
        {
          ...plain,
          data,
          ...createEffect(path, MODES[operations.mode[i]!]!, session, operations.created[i]!),
        },
      ];

    case Op.setData: {
      const row = operations.stat[i]!;
      const version = row < 0 ? null : operations.stats[row * STAT_WIDTH + StatOffset.version]!;
      return [{ ...plain, path, kind: "set", data, version }];
    }

    case Op.delete:
      return [{ ...plain, path, kind: "delete" }];
    case Op.setACL:
      return [{ ...plain, path, kind: "acl" }];

    case Op.multi:
      return (operations.extra[i]!.ops ?? []).flatMap((sub: SubOperation, at): Effect[] => {
        const result = results?.[at];
        const answer = typeof result === "object" ? result : {};
        if (sub.op === "check") return [];
        if (sub.op === "delete") return [{ ...plain, path: sub.args.path, kind: "delete" }];

        const value = { ...plain, data: sub.args.data };
        if (sub.op === "create") {
          return [
            {
              ...value,
              ...createEffect(sub.args.path, sub.args.mode, session, answer.path ?? null),
            },
          ];
        }
        return [
          { ...value, path: sub.args.path, kind: "set", version: answer.stat?.version ?? null },
        ];
      });

    default:
      return [];
  }
}

/** The effect of a create. `name` is the path in the answer; null without an answer. */
function createEffect(
  requestedPath: string,
  mode: string,
  session: number,
  name: string | null,
): Pick<Effect, "path" | "kind" | "owner" | "unnumbered" | "isSelfDeleting"> {
  return {
    path: name ?? requestedPath,
    kind: "create",
    owner: mode.startsWith("ephemeral") ? session : 0,
    unnumbered: name === null && mode.includes("Sequential"),
    isSelfDeleting: mode === "container" || mode.endsWith("TTL"),
  };
}

/** `/q/n-0000000007` → `/q/n-`; null if the name has no number. */
export function withoutNumber(path: string): string | null {
  if (path.length <= SEQUENCE_DIGITS) return null;
  for (let at = path.length - SEQUENCE_DIGITS; at < path.length; at++) {
    const code = path.charCodeAt(at);
    if (code < DIGIT_ZERO || code > DIGIT_NINE) return null;
  }
  return path.slice(0, -SEQUENCE_DIGITS);
}
