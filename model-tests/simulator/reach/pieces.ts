/**
 * Divides a source file into pieces, and adds a counter to each. A piece is a sequence of
 * statements that are executed together, such as a branch of an `if` (a basic block). Code outside
 * of functions belongs to no piece.
 *
 * V8 can count executions too, but reading its counts takes about as long as a simulated run, and
 * they are needed for each run.
 */
import { createHash } from "node:crypto";
import { parseSync } from "rolldown/utils";

/** Something that a run can reach: a piece of code, or a transition of a chart. */
export interface Place {
  /** The path in the checkout, or `chart ID`. */
  readonly file: string;

  /** Unique within the file. It stays the same when other lines are added or removed. */
  readonly key: string;

  /** For readers: the function and the first line of a piece, or the name of a transition. */
  readonly name: string;

  /** Counted from 1. A transition has none. */
  readonly line?: number;
}

export interface Piece extends Place {
  /** The offsets of its text, which includes the pieces that are nested in it. */
  readonly start: number;
  readonly end: number;

  /** Where the condition, loop or signature begins that leads to it; otherwise `start`. */
  readonly headStart: number;

  /** How the counter is added: in front of statements, or around a statement or an expression. */
  readonly form: "statements" | "single statement" | "expression";
}

/** A node of the syntax tree (ESTree), with the fields that matter here. */
export interface Syntax {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly id?: Syntax | null;
  readonly key?: Syntax;
  readonly body?: Syntax | Syntax[] | null;
  readonly consequent?: Syntax | Syntax[];
  readonly alternate?: Syntax | null;
}

const FUNCTION = /^(ArrowFunctionExpression|FunctionExpression|FunctionDeclaration)$/;
const LOOP = /^(For|ForOf|ForIn|While|DoWhile)Statement$/;
const JUMP = /^((Return|Throw|Break|Continue)Statement|YieldExpression)$/;

/** The syntax tree of a TypeScript file. */
export const syntaxOf = (file: string, source: string): Syntax =>
  parseSync(file, source).program as unknown as Syntax;

export const childrenOf = (node: Syntax): Syntax[] =>
  Object.values(node)
    .flat()
    .filter((value): value is Syntax => typeof (value as Syntax | null)?.type === "string");

/** The name that a declaration, method or property has; undefined for other nodes. */
export function nameOf({ id, key }: Syntax, source: string): string | undefined {
  const name = id ?? key;
  return name && source.slice(name.start, name.end).replaceAll('"', "");
}

/** A short key for a text. */
export const keyOf = (text: string): string =>
  createHash("sha1").update(text).digest("base64url").slice(0, 5);

/** The pieces of a TypeScript file. An outer piece comes before those that are nested in it. */
export function piecesOf(file: string, source: string): Piece[] {
  const pieces: Piece[] = [];
  const occurrences = new Map<string, number>();
  const firstLine = (start: number, end: number) => source.slice(start, end).split("\n", 1)[0]!;

  const add = (nodes: readonly Syntax[], head: Syntax, form: Piece["form"], owner: string) => {
    const { start } = nodes[0]!;
    const { end } = nodes.at(-1)!;
    const text = firstLine(start, end);

    // The compiler has shown that this is never executed.
    if (/satisfies never|^unreachable\(/.test(text)) return;

    // Many pieces are only `return;`, so the key also has the condition before them.
    const identity = `${owner} ${firstLine(head.start, start)} ${text}`;
    const occurrence = occurrences.get(identity) ?? 0;
    occurrences.set(identity, occurrence + 1);

    pieces.push({
      file,
      key: keyOf(`${identity} ${occurrence}`),
      name: `${owner}: ${firstLine(head.type === "IfStatement" ? head.start : start, end)}`,
      line: source.slice(0, start).split("\n").length,
      start,
      end,
      headStart: head.start,
      form,
    });
  };

  const visit = (node: Syntax, parent: Syntax, owner: string, isInFunction: boolean): void => {
    const statements = node.type === "SwitchCase" ? node.consequent : node.body;
    if (isInFunction && Array.isArray(statements) && node.type !== "ClassBody") {
      const head = node.type === "SwitchCase" ? node : parent;
      for (const [index, run] of straightRuns(statements).entries()) {
        add(run, index === 0 && parent.alternate !== node ? head : run[0]!, "statements", owner);
      }
    }

    for (const branch of branchesWithoutBraces(node)) {
      const form = FUNCTION.test(node.type) ? "expression" : "single statement";
      add([branch], node.alternate === branch ? branch : node, form, owner);
    }

    // A piece is named after its outermost function, method or property.
    const name = isInFunction ? owner : (nameOf(node, source) ?? owner);
    for (const child of childrenOf(node)) {
      visit(child, node, name, isInFunction || FUNCTION.test(node.type));
    }
  };

  const program = syntaxOf(file, source);
  visit(program, program, "", false);
  return pieces.sort((a, b) => a.start - b.start || b.end - a.end);
}

/** Divides statements after each one from which the function may jump elsewhere. */
function straightRuns(statements: readonly Syntax[]): Syntax[][] {
  const mayJump = (node: Syntax): boolean =>
    JUMP.test(node.type) || (!FUNCTION.test(node.type) && childrenOf(node).some(mayJump));

  const runs: Syntax[][] = [[]];
  for (const statement of statements) {
    runs.at(-1)!.push(statement);
    if (mayJump(statement)) runs.push([]);
  }
  return runs.filter((run) => run.length > 0);
}

/** The branches of an `if`, or the body of a loop or a function, unless they are blocks. */
function branchesWithoutBraces(node: Syntax): Syntax[] {
  const hasBody = LOOP.test(node.type) || FUNCTION.test(node.type);
  const branches = [
    ...(node.type === "IfStatement" ? [node.consequent, node.alternate] : []),
    ...(hasBody ? [node.body] : []),
  ] as (Syntax | null)[];
  return branches.filter((it): it is Syntax => Boolean(it) && it!.type !== "BlockStatement");
}

/**
 * Adds code that counts the executions of each piece.
 * @param counterOf gives an expression that can be incremented, for the index of a piece
 */
export function withCounters(
  source: string,
  pieces: readonly Piece[],
  counterOf: (index: number) => string,
): string {
  const insertions = pieces.flatMap(({ start, end, form }, index) => {
    const count = `${counterOf(index)}++`;
    const [opening, closing] = {
      statements: [`${count}; `, ""],
      "single statement": [`{ ${count}; `, " }"],
      expression: [`(${count}, `, ")"],
    }[form];

    // At the same offset, inner pieces end first, and then outer pieces begin first.
    return [
      { at: start, rank: index + 1, text: opening },
      { at: end, rank: -index, text: closing },
    ];
  });
  insertions.sort((a, b) => a.at - b.at || a.rank - b.rank);

  const parts = insertions.map(
    ({ at, text }, index) => source.slice(insertions[index - 1]?.at ?? 0, at) + text,
  );
  return parts.join("") + source.slice(insertions.at(-1)?.at ?? 0);
}
