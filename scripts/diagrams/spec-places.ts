/**
 * Finds the lines of spec/ where a chart's states, transitions and guards are written. It follows
 * the configuration's syntax through constants, spreads and the functions that build states.
 */
import { readdirSync, readFileSync } from "node:fs";
import ts from "typescript";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import type { Place } from "../../src/web/viewer/atlas.ts";

/** @throws Error from each method if spec/ is written in a way that this cannot follow */
export class SpecPlaces {
  readonly #declarations: (ts.VariableDeclaration | ts.FunctionDeclaration)[] = [];
  /** The calls of `createMachine`. */
  readonly #machines: ts.CallExpression[] = [];

  constructor() {
    const visit = (node: ts.Node): void => {
      if (ts.isVariableDeclaration(node) || ts.isFunctionDeclaration(node)) {
        this.#declarations.push(node);
      }
      if (ts.isCallExpression(node) && node.expression.getText().endsWith(".createMachine")) {
        this.#machines.push(node);
      }
      ts.forEachChild(node, visit);
    };
    for (const name of readdirSync(inCheckout("spec"), {
      recursive: true,
      encoding: "utf8",
    }).sort()) {
      if (!/(?<!\.test)\.ts$/.test(name)) continue;
      const file = `spec/${name}`;
      visit(
        ts.createSourceFile(
          file,
          readFileSync(inCheckout(file), "utf8"),
          ts.ScriptTarget.Latest,
          true,
        ),
      );
    }
  }

  state(chart: string, path: string): Place {
    const written = this.#state(chart, path);
    // A state that is only named here has its lines elsewhere.
    const literal = this.#literals(written)[0] as ts.Node;
    return placeOf(literal);
  }

  /**
   * `keys` lead from the state to its transitions: "on" and an event, "after" and a delay, or
   * "always".
   */
  transition(chart: string, path: string, keys: readonly string[], index: number): Place {
    const written = this.#at(this.#state(chart, path), keys);
    const [value] = this.#literals(written);
    const element =
      value !== undefined && ts.isArrayLiteralExpression(value) ? value.elements[index] : undefined;
    return placeOf(element ?? written);
  }

  guard(chart: string, name: string): Place {
    const { expression: setup } = this.#machine(chart).expression as ts.PropertyAccessExpression;
    return placeOf(this.#at(setup, ["guards", name]), true);
  }

  /** An action of spec/proof, where it is first defined. */
  action(name: string): Place {
    const tables = ["ZAB_ACTIONS", "ELECTION_ACTIONS", "LEASE_ACTIONS"].map(
      (table) => this.#declarations.find((it) => it.name?.getText() === table)!,
    );
    return placeOf(this.#at(tables.find((it) => this.#property(it, name)) ?? tables[0]!, [name]));
  }

  #machine(chart: string): ts.CallExpression {
    const found = this.#machines.find(
      (call) => this.#property(call, "id")?.getText() === `id: "${chart}"`,
    );
    if (found === undefined) throw new Error(`No file of spec/ creates the chart ${chart}.`);
    return found;
  }

  #state(chart: string, path: string): ts.Node {
    const keys = path === "" ? [] : path.split(".").flatMap((name) => ["states", name]);
    return this.#at(this.#machine(chart), keys);
  }

  #at(start: ts.Node, keys: readonly string[]): ts.Node {
    return keys.reduce((node, key) => {
      const found = this.#property(node, key);
      if (found === undefined) {
        throw new Error(
          `${placeOf(node).slice(0, 2).join(":")}: cannot find where ${key} is written.`,
        );
      }
      return found;
    }, start);
  }

  /** As in JavaScript, the last property with this name counts. */
  #property(node: ts.Node, name: string): ts.Node | undefined {
    const properties = this.#literals(node).flatMap((it) =>
      ts.isObjectLiteralExpression(it) ? [...it.properties] : [],
    );
    return properties
      .map((it) =>
        ts.isSpreadAssignment(it)
          ? this.#property(it.expression, name)
          : it.name.getText() === name && it,
      )
      .findLast((found) => found) as ts.Node | undefined;
  }

  /** The objects and arrays that a piece of syntax may stand for. */
  #literals(node: ts.Node | undefined): ts.Node[] {
    if (node === undefined) return [];
    if (ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node)) return [node];
    if (ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node)) {
      return this.#literals(node.initializer);
    }
    if (ts.isShorthandPropertyAssignment(node)) return this.#literals(node.name);
    if (ts.isIdentifier(node)) return this.#literals(this.#declarationOf(node));
    if (ts.isConditionalExpression(node)) {
      return [node.whenFalse, node.whenTrue].flatMap((it) => this.#literals(it));
    }
    if (ts.isArrowFunction(node) || ts.isFunctionDeclaration(node)) {
      return this.#literals(node.body);
    }
    if (ts.isBlock(node)) {
      return this.#literals(node.statements.find(ts.isReturnStatement)?.expression);
    }
    if (ts.isCallExpression(node)) {
      // xstate's functions return their argument, for this purpose.
      const own = ts.isIdentifier(node.expression)
        ? this.#declarationOf(node.expression)
        : undefined;
      return this.#literals(own ?? node.arguments[0]);
    }
    const wraps =
      ts.isAsExpression(node) ||
      ts.isSatisfiesExpression(node) ||
      ts.isParenthesizedExpression(node);
    return wraps ? this.#literals(node.expression) : [];
  }

  /** The declaration in the innermost scope around the name, or else an exported one. */
  #declarationOf(name: ts.Identifier): ts.Node | undefined {
    const named = this.#declarations.filter((it) => it.name?.getText() === name.text);
    const scopeOf = ({ parent }: ts.Node) =>
      ts.findAncestor(parent, (it) => ts.isBlock(it) || ts.isSourceFile(it));
    const scope = ts.findAncestor(name, (around) => named.some((it) => scopeOf(it) === around));
    if (scope !== undefined) return named.find((it) => scopeOf(it) === scope);
    // Charts import nothing from the proof, which has some of the same names.
    const isOfProof = (node: ts.Node) => node.getSourceFile().fileName.startsWith("spec/proof/");
    return named.find(
      (it) => ts.getCombinedModifierFlags(it) & ts.ModifierFlags.Export && !isOfProof(it),
    );
  }
}

function placeOf(node: ts.Node, withComment = false): Place {
  const file = node.getSourceFile();
  const comment = withComment ? ts.getLeadingCommentRanges(file.text, node.pos)?.[0] : undefined;
  const lineAt = (position: number): number =>
    file.getLineAndCharacterOfPosition(position).line + 1;
  return [file.fileName, lineAt(comment?.pos ?? node.getStart()), lineAt(node.end)];
}
