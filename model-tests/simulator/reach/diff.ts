/**
 * Finds the pieces of code and the transitions that a diff touches. Each side of the diff is looked
 * at by itself: the record knows the old pieces, and a search can count only the new ones.
 */
import { childrenOf, nameOf, type Piece, piecesOf, type Syntax, syntaxOf } from "./pieces.ts";
import type { Transition } from "./transitions.ts";

/** One version of a file, and the numbers of its lines that differ from the other version. */
export interface Side {
  readonly file: string;
  readonly source: string;
  readonly lines: readonly number[];
}

const HUNK = /^@@ -(\d+)(?:,(\d+))? \+(\d+)(?:,(\d+))? @@/gm;
const NO_CODE = /^\s*($|\/\/|\/\*|\*)/;

/**
 * The changed lines of code on both sides. Where one side has none, its two lines around the change
 * stand in for them. `diff` is the output of `git diff --unified=0` for this file.
 */
export function sidesOf(file: string, diff: string, before: string, after: string): [Side, Side] {
  const sides = [before, after].map((source) => ({ file, source, lines: [] as number[] }));
  const texts = [before, after].map((source) => source.split("\n"));

  for (const [, oldFirst, oldCount = 1, newFirst, newCount = 1] of diff.matchAll(HUNK)) {
    const firsts = [Number(oldFirst), Number(newFirst)];
    const changed = [oldCount, newCount].map((count, side) =>
      Array.from({ length: Number(count) }, (_, index) => firsts[side]! + index).filter(
        (line) => !NO_CODE.test(texts[side]![line - 1]!),
      ),
    );
    if (changed.flat().length === 0) continue;

    for (const [side, lines] of changed.entries()) {
      const numbers = texts[side]!.flatMap((text, index) => (NO_CODE.test(text) ? [] : index + 1));
      const around = [
        numbers.findLast((line) => line <= firsts[side]!),
        numbers.find((line) => line > firsts[side]!),
      ].filter((line) => line !== undefined);
      sides[side]!.lines.push(...(lines.length > 0 ? lines : around));
    }
  }
  return [sides[0]!, sides[1]!];
}

/**
 * The pieces on the changed lines, and those to which a changed condition leads. For a line outside
 * of functions, such as a constant, the pieces of this file that use its name.
 */
export function changedPieces(side: Side): Piece[] {
  const { file, source } = side;
  const pieces = piecesOf(file, source);
  const program = syntaxOf(file, source);

  const found = rangesOf(side).flatMap(([from, to]) => {
    const led = pieces.filter(({ headStart, start }) => headStart < to && start >= from);
    const around = innermostAt(pieces, from);
    if (around !== undefined || led.length > 0) return [around, ...led];

    const [name] = namesAt(program, source, to - 2);
    return usesOf(name, source).map((at) => innermostAt(pieces, at));
  });

  // A function that builds states runs only once, when its chart is loaded.
  return [...new Set(found)]
    .filter((piece) => piece !== undefined)
    .filter(({ start, end }) => !source.slice(start, end).includes(".createStateConfig("));
}

/** Like `changedPieces`, but a piece that has a changed line of its own is named by that line. */
export function piecesAtChangedLines(side: Side): Piece[] {
  const { file, source, lines } = side;
  const pieces = piecesOf(file, source);
  const ranges = rangesOf(side);

  return changedPieces(side).map((piece) => {
    const at = ranges.findIndex(([from]) => innermostAt(pieces, from)?.key === piece.key);
    return at < 0 ? piece : { ...piece, line: lines[at]!, name: source.slice(...ranges[at]!) };
  });
}

const innermostAt = (pieces: readonly Piece[], at: number): Piece | undefined =>
  pieces.findLast(({ start, end }) => start <= at && at < end);

/** Whether each changed line is in a function, so that it acts only when that function runs. */
export function isWithinFunctions(side: Side): boolean {
  const pieces = piecesOf(side.file, side.source);
  const holds = (from: number, to: number) => (piece: Piece) =>
    piece.start <= from && to <= piece.end;
  return rangesOf(side).every(([from, to]) => pieces.some(holds(from, to)));
}

/**
 * The transitions that the changed lines probably concern. Charts are put together from constants
 * and functions, so this goes by names: of the event, the guard, and the state around a line.
 */
export function changedTransitions(side: Side, transitions: readonly Transition[]): Transition[] {
  const { file, source } = side;
  const program = syntaxOf(file, source);

  const found = rangesOf(side).flatMap(([from, to]) => {
    // A shared constant concerns the places at which it is used.
    const own = namesAt(program, source, Math.min(from + 1, to - 1));
    const uses = own.includes("states") || own.includes("guards") ? [] : usesOf(own[0], source);
    const contexts = [own, ...uses.map((at) => [...own, ...namesAt(program, source, at)])];

    return contexts.flatMap((names) => {
      const scores = transitions.map((transition) => fitOf(transition, names));
      const best = Math.max(1, ...scores);
      return transitions.filter((_, index) => scores[index] === best);
    });
  });
  return [...new Set(found)];
}

/** How well the names around a line describe a transition; 0 if they do not. */
function fitOf({ definition }: Transition, names: readonly string[]): number {
  const { eventType, guard, source, target = [] } = definition;
  const event = /^xstate\.after\.(\w+)/.exec(eventType)?.[1] ?? (eventType || "always");
  const count = (words: readonly unknown[]) => words.filter((it) => names.includes(`${it}`)).length;

  // A state's own lines, such as its entry actions, concern the ways into it and out of it.
  const depth = Math.max(count(source.path), ...target.map(({ path }) => count(path) / 2));
  return 2 * count([event, typeof guard === "string" && guard]) + depth;
}

/** For each changed line, the offsets of its first and behind its last character of code. */
function rangesOf({ source, lines }: Side): [from: number, to: number][] {
  const texts = source.split("\n");
  return lines.map((line) => {
    const text = texts[line - 1]!;
    const to = texts.slice(0, line).join("\n").length;
    return [to - text.trimStart().length, to];
  });
}

/** The names of the declarations and properties around this offset, the outermost first. */
function namesAt(node: Syntax, source: string, at: number): string[] {
  const name = nameOf(node, source);
  const inner = childrenOf(node).find(({ start, end }) => start <= at && at < end);
  return [...(name ? [name] : []), ...(inner ? namesAt(inner, source, at) : [])];
}

/** The offsets at which this name occurs. */
function usesOf(name: string | undefined, source: string): number[] {
  const words = [...source.matchAll(/[\w#$]+/g)];
  return words.filter(([word]) => word === name).map(({ index }) => index);
}
