/**
 * Parser for the file named by Java's `java.security.auth.login.config`
 * (sun.security.provider.ConfigFile): `Section { Class flag key="value" … ; };`
 */

export interface LoginModule {
  /** Java class. */
  readonly name: string;
  readonly options: ReadonlyMap<string, string>;
}

export class JaasError extends Error {
  override readonly name = "JaasError";
}

const FLAGS = new Set(["required", "requisite", "sufficient", "optional"]);

type Token = {
  readonly text: string;
  readonly kind: "word" | "quoted" | "sign";
  readonly line: number;
};

/**
 * Login modules by section.
 * @param properties the system properties that `${name}` in a value stands for
 * @throws JaasError with the line
 */
export function parseJaasFile(
  text: string,
  properties: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, readonly LoginModule[]> {
  const tokens = tokensOf(text);
  const sections = new Map<string, readonly LoginModule[]>();
  let at = 0;
  const lineAt = () => tokens[Math.min(at, tokens.length - 1)]?.line ?? 1;
  const next = (expected: string, fits: (token: Token) => boolean): string => {
    const token = tokens[at];
    if (token === undefined || !fits(token)) {
      throw new JaasError(`line ${lineAt()}: expected ${expected}, found ${described(token)}`);
    }
    at++;
    return token.text;
  };
  const sign = (text: string) =>
    next(text, (token) => token.kind === "sign" && token.text === text);
  const isSign = (text: string) => tokens[at]?.kind === "sign" && tokens[at]?.text === text;
  const word = (what: string) => next(what, ({ kind }) => kind !== "sign");
  while (at < tokens.length) {
    const section = word("the name of a section");
    if (sections.has(section)) {
      throw new JaasError(`line ${lineAt()}: there are two sections ${section}`);
    }
    const modules: LoginModule[] = [];
    sign("{");
    while (!isSign("}")) {
      const name = word("a login module");
      next("required, requisite, sufficient or optional", (token) =>
        FLAGS.has(token.text.toLowerCase()),
      );
      const options = new Map<string, string>();
      while (!isSign(";")) {
        const key = word("an option, or ;");
        sign("=");
        const line = lineAt();
        options.set(key, expanded(word("a value"), properties, line));
      }
      sign(";");
      modules.push({ name, options });
    }
    sign("}");
    sign(";");
    sections.set(section, modules);
  }
  return sections;
}

/** Never the text itself, which may be a part of a password. */
function described(token: Token | undefined): string {
  if (token === undefined) return "the end of the file";
  return { sign: token.text, word: "a word", quoted: "a quoted text" }[token.kind];
}

function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  const lexeme =
    /\s+|\/\/[^\n]*|\/\*[\s\S]*?\*\/|("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')|([\w.$*\u00a1-\uffff-]+)|([{};=])|([\s\S])/gy;
  let line = 1;
  for (const [all, quoted, word, sign, wrong] of text.matchAll(lexeme)) {
    if (quoted !== undefined) {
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
 * sun.security.util.PropertyExpander. The message does not show the name, which may be a part of a
 * password.
 */
function expanded(text: string, properties: ReadonlyMap<string, string>, line: number): string {
  return text.replace(/\$\{\{.*?\}\}|\$\{([^}]*)\}/g, (all, name: string | undefined) => {
    const value = name === undefined ? all : name === "/" ? "/" : properties.get(name);
    if (value !== undefined) return value;
    throw new JaasError(
      `line ${line}: \${…} names a system property that is not set; set it with -DNAME=VALUE`,
    );
  });
}

function unescaped(text: string): string {
  return text.replace(/\\([0-3]?[0-7]{1,2}|.)/g, (_, escaped: string) => {
    if (/^[0-7]+$/.test(escaped)) return String.fromCharCode(Number.parseInt(escaped, 8));
    return { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" }[escaped] ?? escaped;
  });
}
