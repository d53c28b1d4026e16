/** Says which fields of a JSON value do not fit its Schema, and what was expected in each. */
import * as AST from "effect/SchemaAST";
import { defaultLeafHook, type Issue, makeFormatterStandardSchemaV1 } from "effect/SchemaIssue";
import type { JSONPath } from "jsonc-parser";

export interface FieldProblem {
  readonly path: JSONPath;

  /** The path as a text. */
  readonly field: string;
  readonly message: string;
}

/** A message quotes the wrong value, which may be huge. */
const MAX_MESSAGE_LENGTH = 240;

const format = makeFormatterStandardSchemaV1({
  leafHook: (issue) => (issue._tag === "MissingKey" ? "is missing" : defaultLeafHook(issue)),
});

/** One problem for each wrong field. The issue must come from a decoding with `reportInput`. */
export function problemsOf(issue: Issue): FieldProblem[] {
  const byField = Map.groupBy(format(issue).issues, ({ path }) => fieldName(path as JSONPath));

  return [...byField].map(([field, problems]) => {
    const path = problems[0]!.path as JSONPath;
    const message = combineMessages(problems.map((problem) => problem.message));
    return { path, field: `${field}${elementTitle(issue, path)}`, message };
  });
}

/** A path as a text: `args.ops[1].path`. */
export function fieldName(path: JSONPath): string {
  const parts = path
    .filter((key) => key !== "")
    .map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`));
  return parts.join("").replace(/^\./, "");
}

/**
 * A union reports one problem for each alternative: `Expected "a", got 1` and `Expected "b", got
 * 1`. This combines them into `expected "a" | "b", got 1`, and limits the length.
 */
function combineMessages(messages: readonly string[]): string {
  const combined = [...new Set(messages)]
    .map((message) => message.replace(/^Expected/, "expected"))
    .reduce((all, next) => `${all.replace(/, got .*/s, "")} | ${next.replace(/^expected /, "")}`);

  if (combined.length <= MAX_MESSAGE_LENGTH) return combined;
  return `${combined.slice(0, MAX_MESSAGE_LENGTH)}…`;
}

/** The elements of a tuple, such as a line of a trace, have no keys. Their titles name them. */
function elementTitle(issue: Issue, path: JSONPath): string {
  if (issue._tag === "AnyOf" && issue.issues[0]) return elementTitle(issue.issues[0], path);
  if (issue._tag !== "Composite" || !AST.isArrays(issue.ast) || path.length > 1) return "";

  const title = issue.ast.elements[Number(path[0])]?.context?.annotations?.title;
  return title === undefined ? "" : ` (${title})`;
}
