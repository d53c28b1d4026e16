/**
 * Parser for a JAAS file, in which Java programs keep their users and passwords. The setting
 * `java.security.auth.login.config` names it. The syntax is that of
 * sun.security.provider.ConfigFile:
 *
 *     Server {
 *       org.apache.zookeeper.server.auth.DigestLoginModule required user_alice="secret";
 *     };
 */
import { BAD_ENCODING, isMisdecoded } from "../properties.ts";

/** One entry of a section. */
export interface LoginModule {
  /** The name of its Java class. */
  readonly name: string;
  readonly options: ReadonlyMap<string, string>;
}

/** A JAAS file has a syntax error. The message names the line, and never quotes a value. */
export class JaasError extends Error {
  override readonly name = "JaasError";
}

/** One of these follows the name of each module. */
const FLAGS = new Set(["required", "requisite", "sufficient", "optional"]);

type Token = {
  readonly text: string;
  readonly kind: "word" | "quoted" | "sign";
  readonly line: number;
};

/**
 * Returns the login modules of each section.
 * @param properties the system properties that `${name}` in a value stands for
 * @throws JaasError with the line
 */
export function parseJaasFile(
  text: string,
  properties: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, readonly LoginModule[]> {
  const tokens = new TokenReader(tokensOf(text));
  const sections = new Map<string, readonly LoginModule[]>();

  while (!tokens.isAtEnd) {
    const section = tokens.readWord("the name of a section");
    if (sections.has(section)) {
      throw new JaasError(`line ${tokens.line}: there are two sections ${section}`);
    }

    const modules: LoginModule[] = [];
    tokens.readSign("{");
    while (!tokens.isAtSign("}")) modules.push(readModule(tokens, properties));
    tokens.readSign("}");
    tokens.readSign(";");
    sections.set(section, modules);
  }

  return sections;
}

/** Reads `Class flag key=value … ;`. */
function readModule(tokens: TokenReader, properties: ReadonlyMap<string, string>): LoginModule {
  const name = tokens.readWord("a login module");
  tokens.read("required, requisite, sufficient or optional", ({ text }) =>
    FLAGS.has(text.toLowerCase()),
  );

  const options = new Map<string, string>();
  while (!tokens.isAtSign(";")) {
    const key = tokens.readWord("an option, or ;");
    tokens.readSign("=");
    const { line } = tokens;
    options.set(key, expanded(tokens.readWord("a value"), properties, line));
  }
  tokens.readSign(";");

  return { name, options };
}

/** Hands out tokens in order. The `read` methods throw a JaasError at an unexpected token. */
class TokenReader {
  readonly #tokens: readonly Token[];
  #index = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  get isAtEnd(): boolean {
    return this.#index >= this.#tokens.length;
  }

  /** The line of the next token; at the end, that of the last one. */
  get line(): number {
    return (this.#tokens[this.#index] ?? this.#tokens.at(-1))?.line ?? 1;
  }

  isAtSign(sign: string): boolean {
    const token = this.#tokens[this.#index];
    return token?.kind === "sign" && token.text === sign;
  }

  readSign(sign: string): void {
    this.read(sign, () => this.isAtSign(sign));
  }

  /** Reads a word, with or without quotes. */
  readWord(expected: string): string {
    return this.read(expected, ({ kind }) => kind !== "sign");
  }

  read(expected: string, isExpected: (token: Token) => boolean): string {
    const token = this.#tokens[this.#index];
    if (token === undefined || !isExpected(token)) {
      throw new JaasError(`line ${this.line}: expected ${expected}, found ${described(token)}`);
    }

    this.#index++;
    return token.text;
  }
}

/** Describes a token without its text, which may be a part of a password. */
function described(token: Token | undefined): string {
  if (token === undefined) return "the end of the file";
  return { sign: token.text, word: "a word", quoted: "a quoted text" }[token.kind];
}

/** Its groups are a quoted text, a word, a sign, and any other character, which is an error. */
const LEXEME = new RegExp(
  [
    /\s+/,
    /\/\/[^\n]*/,
    /\/\*[\s\S]*?\*\//,
    /("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')/,
    /([\w.$*\u00a1-\uffff-]+)/,
    /([{};=])/,
    /([\s\S])/,
  ]
    .map((alternative) => alternative.source)
    .join("|"),
  "gy",
);

/** Splits the text into tokens, and drops white space and comments. */
function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  let line = 1;

  for (const [all, quoted, word, sign, wrong] of text.matchAll(LEXEME)) {
    if (isMisdecoded(quoted ?? word ?? wrong ?? "")) {
      throw new JaasError(`line ${line}: ${BAD_ENCODING}`);
    } else if (quoted !== undefined) {
      tokens.push({ text: unescaped(quoted.slice(1, -1)), kind: "quoted", line });
    } else if (word !== undefined) {
      tokens.push({ text: word, kind: "word", line });
    } else if (sign !== undefined) {
      tokens.push({ text: sign, kind: "sign", line });
    } else if (wrong !== undefined) {
      throw new JaasError(
        `line ${line}: a quote is not closed, or a special character is outside of quotes`,
      );
    }
    line += all.split("\n").length - 1;
  }

  return tokens;
}

/**
 * Replaces `${name}` by a system property and `${/}` by a slash, and leaves `${{…}}` alone, as
 * sun.security.util.PropertyExpander does. The error does not show the name, which may be a part of
 * a password.
 */
function expanded(text: string, properties: ReadonlyMap<string, string>, line: number): string {
  return text.replace(/\$\{\{.*?\}\}|\$\{([^}]*)\}/g, (all, name: string | undefined) => {
    if (name === undefined) return all;

    const value = name === "/" ? "/" : properties.get(name);
    if (value !== undefined) return value;
    throw new JaasError(
      `line ${line}: \${…} names a system property that is not set; set it with -DNAME=VALUE`,
    );
  });
}

/** Resolves the escapes of a quoted text: octal codes, `\n` and the like. */
function unescaped(text: string): string {
  return text.replace(/\\([0-3]?[0-7]{1,2}|.)/g, (_, escaped: string) => {
    if (/^[0-7]+$/.test(escaped)) return String.fromCharCode(Number.parseInt(escaped, 8));
    return { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" }[escaped] ?? escaped;
  });
}
