/**
 * Controls an interactive program, such as a ZooKeeper shell, for a test. Like `expect`, it sends a
 * line and waits until the output matches a pattern.
 */
import { execa } from "execa";
import { until } from "./until.ts";

export interface ConversationOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;

  /** The time limit of each wait for output. */
  readonly timeoutMs?: number;
}

export class InteractiveProgram implements AsyncDisposable {
  readonly #child;
  readonly #timeoutMs: number;
  #output = "";

  /** Position in the output up to which it has been matched. */
  #read = 0;

  /** undefined while the program runs; null if a signal has ended it. */
  #exitCode: number | null | undefined;

  constructor(
    command: string,
    args: readonly string[],
    { cwd = process.cwd(), env = {}, timeoutMs = 20_000 }: ConversationOptions = {},
  ) {
    this.#timeoutMs = timeoutMs;
    this.#child = execa(command, args, {
      cwd,
      env,
      all: true,
      reject: false,
      buffer: false,
      cleanup: true,
    });

    this.#child.all.on("data", (chunk: Buffer) => {
      this.#output += chunk.toString();
    });

    // Ignores errors from writing to a program that has ended.
    this.#child.stdin.on("error", () => {});
    this.#child.then((result) => {
      this.#exitCode = result.exitCode ?? null;
    });
  }

  /** The whole output so far, including the lines sent. */
  get transcript(): string {
    return this.#output;
  }

  /** Sends a line and returns the first match in the output after it. */
  async say(line: string, answer: RegExp): Promise<RegExpExecArray> {
    this.tell(line);
    return this.waitFor(answer, line);
  }

  /** Sends a line without waiting for an answer. */
  tell(line: string): void {
    this.#output += `» ${line}\n`;
    this.#read = this.#output.length;
    this.#child.stdin.write(`${line}\n`);
  }

  /** Waits for output without sending anything. `after` is only for the message of a timeout. */
  async waitFor(answer: RegExp, after = ""): Promise<RegExpExecArray> {
    const look = () => {
      const match = new RegExp(answer.source, answer.flags.replace("g", "")).exec(
        this.#output.slice(this.#read),
      );
      if (match === null && this.#exitCode !== undefined) {
        throw new Error(
          `The program exited with the code ${this.#exitCode} before it ` +
            "printed the expected text",
        );
      }
      return match;
    };

    try {
      const match = await until(`${answer}${after === "" ? "" : ` after "${after}"`}`, look, {
        timeoutMs: this.#timeoutMs,
        everyMs: 10,
      });
      this.#read += match.index + match[0].length;
      return match;
    } catch (error) {
      throw new Error(
        `${(error as Error).message}\n--- the program's output so far:\n${this.#output}`,
        {
          cause: error,
        },
      );
    }
  }

  signal(name: "SIGINT" | "SIGTERM" | "SIGKILL" | "SIGSTOP"): void {
    this.#child.kill(name);
  }

  /** Closes the program's input, waits until it has ended, and returns its exit code. */
  async ended(): Promise<number | null> {
    this.#child.stdin.end();
    const result = await this.#child;
    return result.exitCode ?? null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child;
  }
}
