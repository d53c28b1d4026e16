/**
 * Checks that the package's API is complete and documented: users can import every type that they
 * meet in a public signature, and their editors can explain it.
 *
 * It reads the declaration files that are published, not the sources. In those files, inferred
 * types are written out, and whatever is marked as internal is gone.
 */
import { relative } from "node:path";
import ts from "typescript";
import { inCheckout } from "../../harness/checkout.ts";

const COMPILER_OPTIONS: ts.CompilerOptions = {
  strict: true,
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.Preserve,
  types: ["node"],
  typeRoots: [inCheckout("node_modules/@types")],
};

/**
 * Lists what breaks these rules, as lines of the form `file: problem`:
 *
 * - Every name that a public declaration refers to is exported from one of the entry points, unless
 *   it belongs to the language or to Node.
 * - Every export has a docstring. So has every member of an exported class, interface or named
 *   object type, apart from constructors. Unions and tables of constants are explained as a whole.
 *
 * @param root the folder with the declaration files
 * @param entryPoints the declaration files that users can import
 */
export function findApiProblems(root: string, entryPoints: readonly string[]): string[] {
  const program = ts.createProgram(entryPoints, COMPILER_OPTIONS);
  const inspection = new ApiInspection(program, root);

  for (const file of entryPoints) inspection.addEntryPoint(file);
  return inspection.findProblems();
}

class ApiInspection {
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;
  readonly #root: string;
  readonly #problems = new Set<string>();

  /** What users can import. */
  readonly #exported = new Set<ts.Symbol>();

  /** What users can meet: the exports, and all that their declarations refer to. */
  readonly #reachable = new Set<ts.Symbol>();

  constructor(program: ts.Program, root: string) {
    this.#program = program;
    this.#checker = program.getTypeChecker();
    this.#root = root;
  }

  addEntryPoint(file: string): void {
    const source = this.#program.getSourceFile(file);
    const module = source && this.#checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`${file} is not a module.`);

    this.#addExportsOf(module);
  }

  findProblems(): string[] {
    // The set grows during this loop, which also visits what is added.
    for (const symbol of this.#reachable) {
      const declarations = this.#ownDeclarations(symbol);
      if (declarations[0] !== undefined) {
        this.#requireDocstring(symbol, declarations[0], symbol.name);
      }

      for (const declaration of declarations) {
        this.#checkMembers(declaration, symbol.name);
        this.#checkReferences(declaration, symbol.name);
      }
    }

    return [...this.#problems].sort();
  }

  #addExportsOf(module: ts.Symbol): void {
    for (const exported of this.#checker.getExportsOfModule(module)) {
      // A namespace that is merged with a class also lists the static members of the class.
      if (exported.flags & ts.SymbolFlags.ClassMember) continue;

      const symbol = this.#resolve(exported);
      this.#exported.add(symbol);
      this.#reachable.add(symbol);
      if (symbol.flags & ts.SymbolFlags.Namespace) this.#addExportsOf(symbol);
    }
  }

  #checkMembers(declaration: ts.Declaration, owner: string): void {
    for (const member of membersOf(declaration)) {
      // Constructors and index signatures have no name.
      const { name } = member;
      if (name === undefined || ts.isPrivateIdentifier(name)) continue;

      const symbol = this.#checker.getSymbolAtLocation(name);
      if (symbol !== undefined) {
        this.#requireDocstring(symbol, member, `${owner}.${name.getText()}`);
      }
    }
  }

  #checkReferences(node: ts.Node, owner: string): void {
    if (isKeysOfConstant(node)) return;

    const name = referencedName(node);
    if (name !== undefined) this.#checkReference(name, owner);

    ts.forEachChild(node, (child) => this.#checkReferences(child, owner));
  }

  #checkReference(name: ts.Node, owner: string): void {
    const found = this.#checker.getSymbolAtLocation(name);
    const symbol = found && this.#resolve(found);

    // The declaration was internal and has been removed, or it is in another package.
    if (symbol?.declarations === undefined || symbol.declarations.length === 0) {
      this.#addProblem(name, `${owner} refers to ${name.getText()}, which is not published`);
      return;
    }

    const isTypeParameter = (symbol.flags & ts.SymbolFlags.TypeParameter) !== 0;
    if (isTypeParameter || this.#ownDeclarations(symbol).length === 0) return;

    this.#reachable.add(symbol);
    if (!this.#exported.has(symbol)) {
      this.#addProblem(name, `${owner} refers to ${symbol.name}, which no entry point exports`);
    }
  }

  #requireDocstring(symbol: ts.Symbol, place: ts.Node, name: string): void {
    const text = ts.displayPartsToString(symbol.getDocumentationComment(this.#checker));
    if (text.trim() === "") this.#addProblem(place, `${name} has no docstring`);
  }

  /** Follows imports and re-exports to the declared symbol. */
  #resolve(symbol: ts.Symbol): ts.Symbol {
    return symbol.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }

  /** The declarations in this package, as opposed to those of the language or of Node. */
  #ownDeclarations(symbol: ts.Symbol): ts.Declaration[] {
    return (symbol.declarations ?? []).filter((node) => !this.#fileOf(node).startsWith(".."));
  }

  #fileOf(node: ts.Node): string {
    return relative(this.#root, node.getSourceFile().fileName);
  }

  #addProblem(place: ts.Node, problem: string): void {
    this.#problems.add(`${this.#fileOf(place)}: ${problem}`);
  }
}

function membersOf(declaration: ts.Declaration): readonly (ts.ClassElement | ts.TypeElement)[] {
  if (ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration)) {
    return declaration.members;
  }
  if (ts.isTypeAliasDeclaration(declaration) && ts.isTypeLiteralNode(declaration.type)) {
    return declaration.type.members;
  }
  return [];
}

/** `keyof typeof TABLE` is only a union of strings, so the table itself is no part of the API. */
function isKeysOfConstant(node: ts.Node): boolean {
  return (
    ts.isTypeOperatorNode(node) &&
    node.operator === ts.SyntaxKind.KeyOfKeyword &&
    ts.isTypeQueryNode(node.type)
  );
}

/** The name in `Name<T>`, `extends Name`, `typeof name` or `import("…").Name`. */
function referencedName(node: ts.Node): ts.Node | undefined {
  if (ts.isTypeReferenceNode(node)) return node.typeName;
  if (ts.isExpressionWithTypeArguments(node)) return node.expression;
  if (ts.isTypeQueryNode(node)) return node.exprName;
  if (ts.isImportTypeNode(node)) return node.qualifier;
  return undefined;
}
