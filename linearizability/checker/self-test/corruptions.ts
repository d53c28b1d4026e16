/** The ways in which one answer or event of a recorded history can be made wrong. */
import * as fc from "fast-check";
import { EVENT_TYPES, type Line } from "../../history/format.ts";

export interface Corruption {
  readonly kind: string;

  /** The index of the line, and the lines that take its place. */
  readonly at: number;
  readonly lines: readonly object[];
}

const ERRORS = ["NONODE", "NODEEXISTS", "BADVERSION", "NOTEMPTY"];

/** Draws each kind of corruption equally often, however rare its lines are. */
export function corruptionsOf(lines: readonly Line[]): fc.Arbitrary<Corruption> {
  const requests = new Map<number, string>();
  const byKind = new Map<string, Corruption[]>();

  for (const [at, line] of lines.entries()) {
    if (line.kind === "invoke") requests.set(line.id, line.op);

    for (const [change, wrong] of variantsOf(line)) {
      const kind = `${"id" in line ? requests.get(line.id) : line.kind}: ${change}`;
      if (!byKind.has(kind)) byKind.set(kind, []);
      byKind.get(kind)!.push({ kind, at, lines: wrong });
    }
  }

  const oneOf = (all: Corruption[]) => fc.nat(all.length - 1).map((index) => all[index]!);
  return fc.noShrink(fc.noBias(fc.oneof(...[...byKind.values()].map(oneOf))));
}

function* variantsOf(line: Line): Generator<[change: string, lines: object[]]> {
  if (line.kind === "event") {
    yield ["lost", []];
    yield ["repeated", [line, line]];
    yield ["path", [{ ...line, path: `${line.path}x` }]];
    for (const type of EVENT_TYPES) if (type !== line.type) yield [type, [{ ...line, type }]];
  } else if (line.kind === "ok") {
    const { res, ...rest } = line;
    for (const [field, wrong] of changesOf(res)) yield [field, [{ ...line, res: wrong }]];
    for (const err of ERRORS) yield ["refused", [{ ...rest, kind: "fail", err }]];
  } else if (line.kind === "fail") {
    for (const err of ERRORS) if (err !== line.err) yield ["error", [{ ...line, err }]];
  } else {
    return;
  }

  if (line.zxid <= 0) return;
  yield ["older zxid", [{ ...line, zxid: line.zxid - 2 }]];
  yield ["newer zxid", [{ ...line, zxid: line.zxid + 2 }]];
}

/** Copies of a value in which one field is changed, each with the name of that field. */
function* changesOf(value: unknown, name = ""): Generator<[field: string, wrong: unknown]> {
  if (typeof value === "number") {
    yield [name, value + 1];
  } else if (typeof value === "string") {
    yield [name, `${value.slice(0, -1)}${value.endsWith("7") ? 8 : 7}`];
  } else if (Array.isArray(value)) {
    if (name === "children" && value.length > 0) yield ["a child is missing", value.slice(1)];
    for (const [field, last] of changesOf(value.at(-1), name)) yield [field, value.with(-1, last)];
  } else if (typeof value === "object" && value !== null) {
    for (const [key, inner] of Object.entries(value)) {
      for (const [field, wrong] of changesOf(inner, key)) yield [field, { ...value, [key]: wrong }];
    }
  }
}
