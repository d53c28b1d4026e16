/** Keeps track of the servers that end by themselves, although no fault has given them a reason. */

/** After this many crashes without serving in between, a server is not expected back. */
const CRASHES_OF_A_LOOP = 3;

interface Crash {
  readonly server: number;
  readonly how: string;

  /** The last error in the log of that process; null if it has logged none. */
  readonly error: string | null;
}

export class Crashes {
  readonly #all: Crash[] = [];

  /** By server: its crashes since it has last served. */
  readonly #inARow = new Map<number, number>();

  /** By server: the last error that its current process has logged. */
  readonly #lastErrors = new Map<number, string>();

  /** One sentence for each server that has crashed, in the order of their first crashes. */
  get sentences(): string[] {
    const servers = new Set(this.#all.map(({ server }) => server));
    return [...servers].map((id) => describe(this.of(id)));
  }

  /** The crashes of a server, oldest first. */
  of(server: number): readonly Crash[] {
    return this.#all.filter((crash) => crash.server === server);
  }

  /** Whether the server ends again and again before it serves. */
  keepsCrashing(server: number): boolean {
    return (this.#inARow.get(server) ?? 0) >= CRASHES_OF_A_LOOP;
  }

  started(server: number): void {
    this.#lastErrors.delete(server);
  }

  /** Remembers the first sentence of an error in Zoetrope's log, or its failed assertion. */
  logged(server: number, line: string): void {
    const assertion = /^\S+ ERROR .*(The code expected this: .{1,300}?)\.?\\n/.exec(line)?.[1];
    const error = assertion ?? /^\S+ ERROR (.{1,300}?)(?:\. |\.?$)/.exec(line)?.[1];
    if (error !== undefined) this.#lastErrors.set(server, error);
  }

  served(server: number): void {
    this.#inARow.delete(server);
  }

  crashed(server: number, how: string): void {
    this.#all.push({ server, how, error: this.#lastErrors.get(server) ?? null });
    this.#inARow.set(server, (this.#inARow.get(server) ?? 0) + 1);
  }
}

/** Describes the crashes of one server. The first one is the most likely to show the cause. */
function describe(crashes: readonly Crash[]): string {
  const { server, how, error } = crashes[0]!;
  const times = crashes.length > 1 ? `, ${crashes.length} times in all` : "";
  const logged = error === null ? "" : ` Before that, it logged "${error}".`;
  return `Server ${server} exited unexpectedly (${how})${times}.${logged}`;
}
