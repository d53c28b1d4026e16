/**
 * Cuts some operations out of a history, together with every write that their answers can depend
 * on. `minimise.ts` uses such excerpts to show a violation with few operations.
 *
 * No value is adjusted: what would need further writes is left out, such as a Stat or a condition
 * that was met. So an order that explains the whole history explains each excerpt, and an excerpt
 * without a legal order proves a violation, whatever the other operations did.
 */
import { parentOf } from "../../spec/models/znode-tree.ts";
import { effectsOf, withoutNumber } from "../checker/zxid-check/requests/effects.ts";
import {
  type CreateMode,
  HISTORY_FORMAT,
  HISTORY_VERSION,
  type Line,
  MODES,
  type SubOperation,
  type SubResult,
} from "../history/format.ts";
import type { History } from "../history/history.ts";
import { isRead, isWrite, OPS, Op, type Operations, Outcome } from "../history/operations.ts";

/** What an excerpt must contain. */
export interface Selection {
  /** Indices of operations. */
  readonly ops: readonly number[];

  /**
   * Whether these operations keep their Stats, conditions, sequence numbers and whole lists of
   * children.
   */
  readonly isExact: boolean;

  /** This client keeps its watches and events on this znode. All others are left out. */
  readonly watcher?: { readonly proc: number; readonly path: string } | undefined;
}

export interface Excerpt {
  /** A complete history that can be judged by itself. */
  readonly lines: readonly Line[];

  /** Indices in the whole history, ascending. */
  readonly ops: readonly number[];
}

/**
 * What a write can change: whether a znode exists, its data and ACL, its children, the names with a
 * prefix, or a session.
 */
type Aspect = `${"exists" | "content" | "children" | "numbered" | "session"} ${string}`;

/** Makes excerpts of one history. Operations are identified by their index `i` in it. */
export class Excerpts {
  readonly #history: History;

  /** By aspect: the writes that have changed it, or may have. */
  readonly #writers = new Map<Aspect, number[]>();

  readonly #usesZxids: boolean;

  /** If `usesZxids` is false, the zxids in the answers are neither believed nor kept. */
  constructor(history: History, usesZxids = true) {
    this.#history = history;
    this.#usesZxids = usesZxids;

    const { operations } = history;
    for (let i = 0; i < operations.count; i++) {
      if (operations.outcome[i] === Outcome.fail) continue;
      if (operations.op[i] === Op.closeSession) {
        this.#addWriter(`session ${operations.session[i]}`, i);
      }

      for (const { kind, path, unnumbered } of effectsOf(operations, i)) {
        if (kind === "create" || kind === "delete") {
          this.#addWriter(`${unnumbered ? "numbered" : "exists"} ${path}`, i);
          this.#addWriter(`children ${parentOf(path)}`, i);
        } else {
          this.#addWriter(`content ${path}`, i);
        }
      }
    }
  }

  #addWriter(aspect: Aspect, i: number): void {
    const writers = this.#writers.get(aspect);
    if (writers === undefined) {
      this.#writers.set(aspect, [i]);
    } else {
      writers.push(i);
    }
  }

  /** Builds the excerpt with the selected operations and the writes that they depend on. */
  of({ ops: chosen, isExact, watcher }: Selection): Excerpt {
    const { operations, connections } = this.#history;
    const { op, outcome, path, data } = operations;
    const watches = this.#watchesOf(watcher);

    const isEarly = watcher === undefined ? this.#canPrecede(chosen) : () => true;
    const kept = new Set([...chosen, ...watches.ops]);
    const exact = new Set(isExact ? chosen : []);

    // A write that failed, or may have, means nothing without its conditions.
    const isWhole = (i: number) => exact.has(i) || (isWrite(op[i]!) && outcome[i] !== Outcome.ok);

    // If an operation depends on an aspect, all writes of that aspect that can precede it are kept.
    const needed = new Set<Aspect>();
    const need = (aspect: Aspect): void => {
      if (needed.has(aspect)) return;
      needed.add(aspect);
      for (const i of this.#writers.get(aspect) ?? []) if (isEarly(i)) kept.add(i);
    };

    for (const watched of watches.paths) {
      [...existenceOf(watched), ...statOf(watched)].forEach(need);
    }

    // The loop also visits the writes that it adds, so that their own dependencies are kept too.
    for (const i of kept) {
      aspectsOf(operations, i, isWhole(i)).forEach(need);
      if (op[i] !== Op.getData || outcome[i] !== Outcome.ok) continue;

      // A read needs the writes of the value that it returned.
      for (const writer of this.#writers.get(`content ${path[i]}`) ?? []) {
        if (
          isEarly(writer) &&
          effectsOf(operations, writer).some((effect) => effect.data === data[i])
        ) {
          kept.add(writer);
        }
      }
    }

    // A child whose creation is not in the excerpt is removed from the lists of children.
    const isLeftOut = (child: string) =>
      !needed.has(`children ${parentOf(child)}`) &&
      !needed.has(`exists ${child}`) &&
      existenceOf(child).some((aspect) => this.#writers.has(aspect));

    const ops = [...kept].sort((a, b) => a - b);
    const procs = new Set(ops.map((i) => operations.proc[i]));
    const placed = [
      ...ops.flatMap((i, at) =>
        linesOf(operations, i, {
          id: at + 1,
          isWhole: isWhole(i),
          watches: watches.ops.has(i),
          isLeftOut,
        }),
      ),
      ...watches.events,
      // The timeouts are removed, because when a session should have expired depends on the whole
      // run.
      ...connections.filter(({ proc }) => procs.has(proc)).map(({ timeoutMs: _, ...rest }) => rest),
    ];

    return { lines: this.#asFile(placed, this.#history), ops };
  }

  /**
   * Builds an excerpt with only these operations. Its header declares all that is left out as the
   * work of other clients, so only a contradiction among the operations themselves remains.
   * @param watcher its requests to restore watches are kept too, and its events up to `lastLine`
   */
  alone(chosen: readonly number[], watcher: Selection["watcher"], lastLine: number): Excerpt {
    const { operations, connections } = this.#history;
    const { invokeLine, completeLine, op, proc, conn } = operations;
    const watches = this.#watchesOf(watcher);

    const from = Math.min(...chosen.map((i) => invokeLine[i]!));
    const to = Math.max(lastLine, ...chosen.map((i) => completeLine[i]!));
    const isWithin = ({ line }: { readonly line: number }) => from <= line && line <= to;
    const restoring = [...watches.ops].filter(
      (i) => op[i] === Op.setWatches && isWithin({ line: invokeLine[i]! }),
    );

    const ops = [...new Set([...chosen, ...restoring])].sort((a, b) => a - b);
    const detail = { isWhole: true, isLeftOut: () => false };
    const placed = [
      ...ops.flatMap((i, at) =>
        linesOf(operations, i, { ...detail, id: at + 1, watches: watches.ops.has(i) }),
      ),
      ...watches.events.filter((event) => isWithin(event) && event.path === watcher?.path),
      ...connections
        .filter((line) => ops.some((i) => proc[i] === line.proc && conn[i] === line.conn))
        .map(({ timeoutMs: _, ...rest }) => rest),
    ];
    return { lines: this.#asFile(placed, { beginsEmpty: false, hasOtherWriters: true }), ops };
  }

  /** Puts lines of the history in their order, between a header and an end. */
  #asFile(
    placed: readonly { readonly line: number }[],
    { beginsEmpty, hasOtherWriters }: Pick<History, "beginsEmpty" | "hasOtherWriters">,
  ): Line[] {
    const { startedAt, endedAt } = this.#history;
    const format = { format: HISTORY_FORMAT, version: HISTORY_VERSION };

    return [
      { kind: "header", ...format, startedAt, beginsEmpty, hasOtherWriters },
      ...placed
        .toSorted((a, b) => a.line - b.line)
        .map(({ line: _, ...rest }) =>
          "zxid" in rest && !this.#usesZxids ? { ...rest, zxid: -1 } : rest,
        ),
      { kind: "end", t: endedAt, lines: placed.length + 2 },
    ] as Line[];
  }

  /** Returns a test of whether a write can come before one of the chosen operations. */
  #canPrecede(chosen: readonly number[]): (i: number) => boolean {
    const { operations } = this.#history;
    const { zxid, invoked, completed, outcome, op } = operations;
    if (!this.#usesZxids || chosen.some((i) => zxid[i]! <= 0)) return () => true;

    const lastZxid = Math.max(
      ...chosen.map((i) => Math.max(zxid[i]!, operations.statOf(i)?.mzxid ?? 0)),
    );
    const lastUs = Math.max(...chosen.map((i) => completed[i]!));
    // A later close proves that the session had not expired.
    return (i) =>
      outcome[i] === Outcome.info
        ? invoked[i]! <= lastUs
        : zxid[i]! <= lastZxid || op[i] === Op.closeSession;
  }

  /**
   * Selects the requests, paths and events that belong to a watcher. An event does not name its
   * watch, so a recursive watch is kept with all other watches below it.
   */
  #watchesOf(watcher: Selection["watcher"]): {
    ops: Set<number>;
    paths: string[];
    events: History["events"];
  } {
    if (watcher === undefined) return { ops: new Set(), paths: [], events: [] };

    const { count, proc, op, watch, path, extra } = this.#history.operations;
    const own = Array.from({ length: count }, (_, i) => i).filter(
      (i) => proc[i] === watcher.proc && (watch[i] === 1 || op[i]! >= Op.addWatch),
    );

    const isBelow = (one: string, root: string) => root === "/" || `${one}/`.startsWith(`${root}/`);
    const roots = own.flatMap((i) =>
      extra[i]!.watches === "persistentRecursive" && isBelow(watcher.path, path[i]!)
        ? path[i]!
        : [],
    );
    const isWatched = (one: string) =>
      one === watcher.path || roots.some((root) => isBelow(one, root));

    return {
      ops: new Set(own.filter((i) => op[i] === Op.setWatches || isWatched(path[i]!))),
      paths: [
        watcher.path,
        ...[...this.#writers.keys()]
          .map((aspect) => aspect.slice(aspect.indexOf(" ") + 1))
          .filter(isWatched),
      ],
      events: this.#history.events.filter(
        (event) => event.proc === watcher.proc && isWatched(event.path),
      ),
    };
  }
}

const existenceOf = (path: string): Aspect[] => [
  `exists ${path}`,
  `numbered ${withoutNumber(path)}`,
];
const statOf = (path: string): Aspect[] => [`content ${path}`, `children ${path}`];

/** What the effect and the answer of an operation depend on, apart from the data that it reads. */
function aspectsOf(operations: Operations, i: number, isWhole: boolean): Aspect[] {
  const op = operations.op[i]!;
  const path = operations.path[i]!;
  if (isRead(op)) {
    return [...existenceOf(path), ...(isWhole || op === Op.getACL ? statOf(path) : [])];
  }

  // A write without an answer may have been refused too, so the reasons for that must be kept.
  const mayHaveFailed = operations.outcome[i] !== Outcome.ok;

  return partsOf(operations, i).flatMap(({ op: name, args, created = args.path }): Aspect[] => {
    if (name === "create") {
      const parent = parentOf(args.path);
      return [
        ...existenceOf(created),
        ...existenceOf(parent),
        ...(isWhole && args.mode.includes("Sequential") ? [`children ${parent}` as const] : []),
        ...(args.mode.startsWith("ephemeral") ? [`session ${operations.session[i]}` as const] : []),
      ];
    }

    const [content, children] = statOf(args.path) as [Aspect, Aspect];
    const hasStat = name.startsWith("set") && !mayHaveFailed;
    return [
      ...existenceOf(args.path),
      ...(isWhole && (hasStat || args.version !== -1) ? [content] : []),
      ...(isWhole && (hasStat || (name === "delete" && mayHaveFailed)) ? [children] : []),
    ];
  });
}

type Part = SubOperation & { readonly created?: string | undefined };

/** The ops of a multi. Any other write of a znode is returned as if it were a multi's only op. */
function partsOf(operations: Operations, i: number): Part[] {
  const op = operations.op[i]!;
  const { ops = [], results, ...more } = operations.extra[i]!;
  if (op >= Op.multi) {
    return ops.map((part, at) => ({
      ...part,
      created: (results?.[at] as SubResult | undefined)?.path,
    }));
  }

  const args = {
    path: operations.path[i],
    ...((op === Op.create || op === Op.setData) && { data: operations.data[i] }),
    ...(op === Op.create
      ? { mode: MODES[operations.mode[i]!] }
      : { version: operations.version[i] }),
    ...more,
  };
  return [{ op: OPS[op], args, created: operations.created[i] ?? undefined } as Part];
}

/** All paths that an operation refers to. */
export function pathsOf(operations: Operations, i: number): string[] {
  const parts = partsOf(operations, i).map(({ args, created }) => created ?? args.path);
  return parts.length > 0 || operations.path[i] === "" ? parts : [operations.path[i]!];
}

/**
 * The same effect without a condition, and for a sequential node under the name that it received.
 */
function unconditional({ op, args, created = args.path }: Part): SubOperation {
  if (op !== "create") return { op, args: { ...args, version: -1 } } as SubOperation;
  return {
    op,
    args: { ...args, path: created, mode: args.mode.replace("Sequential", "") as CreateMode },
  };
}

/** How much of an operation the excerpt keeps. */
interface Detail {
  /** Its id in the excerpt. */
  readonly id: number;

  /** Whether its conditions and Stats are kept. */
  readonly isWhole: boolean;

  /** Whether the watch that it sets is kept. */
  readonly watches: boolean;

  /** Whether a child is removed from a list of children. */
  isLeftOut(child: string): boolean;
}

/**
 * Rebuilds the request line of an operation and its completion, with their original line numbers.
 */
function linesOf(
  operations: Operations,
  i: number,
  { id, isWhole, watches, isLeftOut }: Detail,
): { readonly line: number }[] {
  const { proc, session, sessions, conn, server, outcome, err, data, created } = operations;
  const op = operations.op[i]!;
  const path = operations.path[i]!;
  const { results, children, acl } = operations.extra[i]!;

  const who = {
    id,
    xid: operations.xid[i],
    proc: proc[i],
    session: sessions.text(sessions.ids[session[i]!]!),
    conn: conn[i],
    server: server[i],
  };

  const invoke = {
    line: operations.invokeLine[i]!,
    kind: "invoke",
    t: operations.invoked[i],
    ...who,
    ...requestOf(operations, i, { isWhole, watches }),
  };
  if (outcome[i] === Outcome.info) {
    // When the client gave up says which of its later requests can share this one's connection.
    const line = operations.completeLine[i]!;
    const gaveUp = { line, kind: "info", t: operations.ended[i], ...who, zxid: -1, err: err[i] };
    return line < 0 ? [invoke] : [invoke, gaveUp];
  }

  const stat = isWhole ? (operations.statOf(i) ?? operations.partialStats.get(i)) : null;
  const res = {
    ...(created[i] !== null && { path: created[i] }),
    ...(op === Op.getData && { data: data[i] }),
    ...(op === Op.getACL && { acl }),
    ...(stat && { stat }),
    ...(children && {
      children: children.filter((name) => !isLeftOut(`${path === "/" ? "" : path}/${name}`)),
    }),
    ...(results && {
      results: isWhole ? results : (results as SubResult[]).map(({ stat: _, ...rest }) => rest),
    }),
  };

  const end =
    outcome[i] === Outcome.ok
      ? { kind: "ok", res }
      : { kind: "fail", err: err[i], ...(results && { res: { results } }) };
  const completion = {
    line: operations.completeLine[i]!,
    ...end,
    t: operations.completed[i],
    ...who,
    zxid: operations.zxid[i],
  };
  return [invoke, completion];
}

/** The fields `op` and `args` of an operation's request line. */
function requestOf(
  operations: Operations,
  i: number,
  { isWhole, watches }: Pick<Detail, "isWhole" | "watches">,
): { readonly op: string; readonly args: object } {
  const op = OPS[operations.op[i]!]!;
  const path = operations.path[i]!;

  const parts = partsOf(operations, i).map((part) =>
    isWhole ? { op: part.op, args: part.args } : unconditional(part),
  );
  if (op === "multi") return { op, args: { ops: parts } };
  if (parts[0] !== undefined) return { op, args: parts[0].args };

  // Of a watch whose events are left out, only its place among the client's requests remains.
  if (op === "addWatch" && !watches) return { op: "setWatches", args: {} };

  const kind = operations.extra[i]!.watches;
  if (op === "setWatches" && watches && isWhole)
    return { op, args: operations.extra[i]!.restored! };
  if (path === "") return { op, args: {} };
  if (op === "addWatch") return { op, args: { path, mode: kind } };
  if (op === "removeWatches") return { op, args: { path, type: kind } };
  return { op, args: watches ? { path, watch: true } : { path } };
}
