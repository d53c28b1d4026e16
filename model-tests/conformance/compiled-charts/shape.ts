/**
 * Rules for the form of charts, which keep them drawable, checkable and free of hidden work.
 * shape.test.ts applies them to every production chart. The rules for hot transitions (those that
 * bypass the interpreter) are in src/common/charts/hot-table.ts, which checks them whenever a chart
 * is loaded.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { isEffect } from "../../../spec/chart-actions.ts";
import { actionType, compileHotTable, pathOf } from "../../../src/common/charts/hot-table.ts";
import { visit } from "./walk.ts";

const NOUN_VERB = /^[a-z][A-Za-z0-9]*\.[a-z][A-Za-z0-9]*$/;
const MAX_DESCRIPTION = 160;

/** One sentence per violated rule with chart and state; empty for a valid chart. */
export function shapeViolations(machine: AnyStateMachine): string[] {
  const violations: string[] = [];
  const rule = (holds: boolean, where: string, sentence: string) => {
    if (!holds) violations.push(`${where}: ${sentence}`);
  };

  rule(
    /^[a-z]+(-[a-z]+)*$/.test(machine.id),
    machine.id,
    "a chart's id is kebab-case, it names a diagram",
  );

  visit(machine.root, (node) => {
    const where = node.parent === undefined ? machine.id : `${machine.id} ${pathOf(node)}`;

    if (node.parent !== undefined) {
      const { description = "" } = node;
      rule(/^[a-z][A-Za-z0-9]*$/.test(node.key), where, "states are lowerCamel");
      rule(description.trim() !== "", where, "a state has a description");
      rule(
        description.length <= MAX_DESCRIPTION,
        where,
        `a description has at most ${MAX_DESCRIPTION} characters`,
      );
    }

    rule(
      node.invoke.length === 0,
      where,
      "charts do not invoke: N of something are N snapshots in a table",
    );
    checkActions(node, where, rule);
    checkTransitions(node, where, rule);
  });

  try {
    compileHotTable(machine);
  } catch (error) {
    violations.push((error as Error).message);
  }
  return violations;
}

/** Records a violation with this sentence unless the rule holds. */
type Rule = (holds: boolean, where: string, sentence: string) => void;

function checkActions(node: AnyStateNode, where: string, rule: Rule): void {
  const transitions = [...node.transitions.values(), node.always ?? []].flat();
  // `after` adds its own raise and cancel actions to entry and exit; otherwise they are forbidden.
  const own = [...node.entry, ...node.exit].filter((action) => !isTimer(action));
  for (const action of [...own, ...transitions.flatMap((transition) => transition.actions)]) {
    const type = actionType(action);
    const isAllowed = isEffect(type)
      ? NOUN_VERB.test(type)
      : type === "hot" || type === "xstate.assign";
    rule(isAllowed, where, `actions are noun.verb, hot or assign, not ${type}`);
  }
}

/** Whether this is the raise or cancel action that xstate generates for an `after`. */
function isTimer(action: unknown): boolean {
  const { id, sendId } = action as { id?: unknown; sendId?: unknown };
  return [id, sendId].some((name) => typeof name === "string" && name.startsWith("xstate.after."));
}

function checkTransitions(node: AnyStateNode, where: string, rule: Rule): void {
  for (const [type, transitions] of node.transitions) {
    if (!type.startsWith("xstate.")) {
      rule(
        /^[A-Z][A-Z0-9]*(_[A-Z0-9]+)*$/.test(type),
        `${where}, ${type}`,
        "events are UPPER_SNAKE",
      );
    }
    for (const { guard } of transitions) {
      rule(isNamed(guard), `${where}, ${type}`, "guards have a name");
    }
  }

  for (const { guard } of node.always ?? []) {
    rule(isNamed(guard), `${where}, always`, "guards have a name");
  }
  for (const { delay } of node.after) {
    rule(typeof delay === "string", `${where}, after ${delay}`, "delays have a name");
  }
}

/** A name, or `and`, `or`, `not` or `stateIn` of named guards. */
function isNamed(guard: unknown): boolean {
  return typeof guard !== "function" || "check" in guard;
}
