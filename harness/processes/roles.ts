/**
 * Follows which real server processes lead, follow or look for a leader, by asking them the
 * four-letter word `srvr` regularly. Nemeses choose their victims by these roles, and the history
 * records each change.
 */
import { type Machine, ROLE_OF_MODE, type Role } from "./testbed.ts";
import { until } from "./until.ts";

const POLL_MS = 400;

/** A server that answers four-letter words. */
export interface Askable extends Machine {
  ask(word: string): Promise<string>;
}

export class Roles<Server extends Askable> {
  readonly #servers: readonly Server[];
  readonly #changed: (server: Server, role: Role, epoch: number | null) => void;
  readonly #known = new Map<Server, { readonly role: Role; readonly epoch: number | null }>();
  readonly #poll: NodeJS.Timeout;

  /** Starts to poll. `changed` is called for each new role; it gets an epoch only for a leader. */
  constructor(
    servers: readonly Server[],
    changed: (server: Server, role: Role, epoch: number | null) => void,
  ) {
    this.#servers = servers;
    this.#changed = changed;

    // A server that does not answer must not delay the questions to the others.
    const asked = new Set<Server>();
    this.#poll = setInterval(() => {
      for (const server of servers.filter((candidate) => !asked.has(candidate))) {
        asked.add(server);
        void this.ask(server).then(() => asked.delete(server));
      }
    }, POLL_MS);
  }

  stop(): void {
    clearInterval(this.#poll);
  }

  /** The role as last observed. */
  of(server: Server): Role {
    return (server.running && this.#known.get(server)?.role) || "looking";
  }

  /** Waits until a healthy server is known to lead. */
  leader(timeoutMs = 15_000): Promise<Server> {
    return until(
      "a leader",
      () => this.#servers.find((server) => server.healthy && this.of(server) === "leading"),
      { timeoutMs },
    );
  }

  /** Asks a server for its role now. Without an answer, the result is "looking". */
  async ask(server: Server): Promise<Role> {
    const answer = await askIfHealthy(server, "srvr");
    const role = ROLE_OF_MODE[/^Mode: (.+)$/m.exec(answer)?.[1] ?? ""] ?? "looking";

    // A missing answer proves nothing: the server may be busy or about to be paused.
    if (answer !== "" && server.healthy) {
      this.set(server, role, Math.floor((zxidIn(answer) ?? 0) / 2 ** 32));
    }
    return role;
  }

  /** Records a role that was observed, here or elsewhere. The epoch counts only for a leader. */
  set(server: Server, role: Role, anyEpoch: number): void {
    const known = this.#known.get(server);
    const epoch = role === "leading" ? anyEpoch : null;

    // A new epoch is recorded even if the same server leads again.
    if (known?.role === role && (epoch ?? 0) <= (known.epoch ?? 0)) return;
    this.#known.set(server, { role, epoch });
    this.#changed(server, role, epoch);
  }

  forget(server: Server): void {
    this.#known.delete(server);
  }
}

/** The answer to a four-letter word; empty if there is none. */
const askIfHealthy = async (server: Askable, word: string): Promise<string> =>
  server.healthy ? server.ask(word).catch(() => "") : "";

function zxidIn(answer: string): number | null {
  const zxid = /^Zxid: 0x([0-9a-f]+)$/m.exec(answer)?.[1];
  return zxid === undefined ? null : Number.parseInt(zxid, 16);
}

/** The last zxid that a server has applied; null if it does not serve. */
export const lastZxidOf = async (server: Askable): Promise<number | null> =>
  zxidIn(await askIfHealthy(server, "srvr"));

/** Digest by zxid, for every 128th txn that the server remembers. */
export async function digestsOf(server: Askable): Promise<ReadonlyMap<number, string>> {
  const lines = [...(await askIfHealthy(server, "hash")).matchAll(/^([0-9a-f]+): (-?\d+)$/gm)];
  return new Map(lines.map(([, zxid, digest]) => [Number.parseInt(zxid!, 16), digest!]));
}
