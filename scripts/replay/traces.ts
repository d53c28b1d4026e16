/** Collects the traces of replayed servers, from which the report draws their charts. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export class Traces {
  /** The lines of all processes, by server. */
  readonly #lines = new Map<number, string[]>();

  writerOf(server: number): (line: string) => void {
    const lines = this.#lines.get(server) ?? [];
    this.#lines.set(server, lines);
    return (line) => void lines.push(line);
  }

  writeTo(folder: string): void {
    mkdirSync(folder, { recursive: true });
    for (const [server, lines] of this.#lines) {
      writeFileSync(join(folder, `${server}.jsonl`), lines.join(""));
    }
  }
}
