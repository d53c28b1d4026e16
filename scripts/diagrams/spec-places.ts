/**
 * Finds the lines of spec/ where a chart's states, transitions and guards are written, so that the
 * web viewer can show their source. It parses the files with TypeScript, and follows a chart's
 * configuration through constants, spreads and the functions that build states.
 */
import { readdirSync, readFileSync } from "node:fs";
import ts from "typescript";
import { inCheckout } from "../../harness/checkout.ts";
import type { Place } from "../../src/web/viewer/chart-data.ts";

/**
 * Each method returns a place: a file with a first and a last line. `chart` is a chart's id, and
 * `path` the dotted path of a state. The methods throw if spec/ is written in a way that they
 * cannot follow.
 */
export class SpecPlaces {
  readonly #declarations: (ts.VariableDeclaration | ts.FunctionDeclaration)[] = [];

  readonly #byName: ReadonlyMap<string | undefined, readonly ts.Declaration[]>;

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

    const names = readdirSync(inCheckout("spec"), { recursive: true, encoding: "utf8" }).sort();
    for (const name of names) {
      if (!/(?<!\.test)\.ts$/.test(name)) continue;

      const file = `spec/${name}`;
      const text = readFileSync(inCheckout(file), "utf8");
      const setParentNodes = true;
      visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, setParentNodes));
    }
    this.#byName = Map.groupBy(this.#declarations, ({ name }) => name?.getText());
  }

  state(chart: string, path: string): Place {
    const written = this.#state(chart, path);
    // If the state is a constant or is built by a function, its lines are those of that definition.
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
    return placeOf(this.#elementsOf(value)[index] ?? written);
  }

  /** The definition of a guard in the chart's `setup`, with its comment. */
  guard(chart: string, name: string): Place {
    return placeOf(this.#inSetup(chart, "guards", name), { withComment: true });
  }

  /** The code of a guard or a delay, and of all that it uses from spec/, without comments. */
  codeOf(chart: string, kind: "guards" | "delays", name: string): string {
    const used = new Set([this.#inSetup(chart, kind, name)]);
    const visit = (node: ts.Node): void => {
      const declaration = isReference(node) ? this.#declarationOf(node) : undefined;
      if (declaration !== undefined) used.add(declaration);
      ts.forEachChild(node, visit);
    };

    // The loop also goes through what it adds to the set.
    for (const node of used) visit(node);

    const printer = ts.createPrinter({ removeComments: true });
    return [...used]
      .map((node) => printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()))
      .join("")
      .replaceAll(/\s/g, "");
  }

  /** An action of spec/proof, where it is first defined. */
  action(name: string): Place {
    const tables = this.#declarations.filter(
      (declaration) =>
        declaration.name?.getText().endsWith("_ACTIONS") &&
        declaration.getSourceFile().fileName.startsWith("spec/proof/"),
    );

    // Leases only add a guard to one of Zab's actions, so their table comes last.
    const isOfLeases = (table: ts.Node) => Number(table.getSourceFile().fileName.includes("lease"));
    tables.sort((one, other) => isOfLeases(one) - isOfLeases(other));

    const table = tables.find((candidate) => this.#property(candidate, name)) ?? tables[0]!;
    return placeOf(this.#at(table, [name]));
  }

  #inSetup(chart: string, kind: string, name: string): ts.Node {
    const { expression: setup } = this.#machine(chart).expression as ts.PropertyAccessExpression;
    return this.#at(setup, [kind, name]);
  }

  /** The elements of an array, including those that are spread into it; none for other syntax. */
  #elementsOf(node: ts.Node | undefined): ts.Node[] {
    if (node === undefined || !ts.isArrayLiteralExpression(node)) return [];

    return node.elements.flatMap((element) =>
      ts.isSpreadElement(element)
        ? this.#elementsOf(this.#literals(element.expression)[0])
        : element,
    );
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

  /** Follows the keys through nested objects. */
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
    const properties = this.#literals(node).flatMap((literal) =>
      ts.isObjectLiteralExpression(literal) ? [...literal.properties] : [],
    );
    const matches = properties.map((property) => {
      if (ts.isSpreadAssignment(property)) return this.#property(property.expression, name);
      return property.name.getText() === name ? property : undefined;
    });
    return matches.findLast((match) => match !== undefined);
  }

  /** The objects and arrays that a piece of syntax may stand for. */
  #literals(node: ts.Node | undefined): ts.Node[] {
    if (node === undefined) return [];
    if (ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node)) return [node];

    // A name stands for its value.
    if (ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node)) {
      return this.#literals(node.initializer);
    }
    if (ts.isShorthandPropertyAssignment(node)) return this.#literals(node.name);
    if (ts.isIdentifier(node)) return this.#literals(this.#declarationOf(node));

    // A condition may stand for either branch.
    if (ts.isConditionalExpression(node)) {
      return [node.whenFalse, node.whenTrue].flatMap((branch) => this.#literals(branch));
    }

    // A function stands for what it returns.
    if (ts.isArrowFunction(node) || ts.isFunctionDeclaration(node)) {
      return this.#literals(node.body);
    }
    if (ts.isBlock(node)) {
      return this.#literals(node.statements.find(ts.isReturnStatement)?.expression);
    }

    // A call of a function from spec/ is followed. Any other call, such as one of xstate's, stands
    // for its first argument.
    if (ts.isCallExpression(node)) {
      const callee = ts.isIdentifier(node.expression)
        ? this.#declarationOf(node.expression)
        : undefined;
      return this.#literals(callee ?? node.arguments[0]);
    }

    const isWrapper =
      ts.isAsExpression(node) ||
      ts.isSatisfiesExpression(node) ||
      ts.isParenthesizedExpression(node);
    return isWrapper ? this.#literals(node.expression) : [];
  }

  /** The declaration in the innermost scope around the name, or else an exported one. */
  #declarationOf(name: ts.Identifier): ts.Node | undefined {
    const candidates = this.#byName.get(name.text) ?? [];
    const scopeOf = ({ parent }: ts.Node) =>
      ts.findAncestor(parent, (node) => ts.isBlock(node) || ts.isSourceFile(node));
    const scope = ts.findAncestor(name, (around) =>
      candidates.some((node) => scopeOf(node) === around),
    );
    if (scope !== undefined) return candidates.find((node) => scopeOf(node) === scope);

    // Charts import nothing from the proof, which has some of the same names.
    const isOfProof = (node: ts.Node) => node.getSourceFile().fileName.startsWith("spec/proof/");
    return candidates.find(
      (node) => ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export && !isOfProof(node),
    );
  }
}

/** Whether this is a name that stands for a variable or a function, and not for a property. */
function isReference(node: ts.Node): node is ts.Identifier {
  const { parent } = node;
  const namesProperty =
    (ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent)) &&
    parent.name === node;
  return ts.isIdentifier(node) && !namesProperty;
}

function placeOf(node: ts.Node, { withComment = false } = {}): Place {
  const file = node.getSourceFile();
  const comment = withComment ? ts.getLeadingCommentRanges(file.text, node.pos)?.[0] : undefined;
  const lineAt = (position: number): number =>
    file.getLineAndCharacterOfPosition(position).line + 1;
  return [file.fileName, lineAt(comment?.pos ?? node.getStart()), lineAt(node.end)];
}
