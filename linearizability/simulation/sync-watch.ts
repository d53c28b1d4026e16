/**
 * Watches every sync. The history shows a stale one only if a write was acknowledged at a new leader before the old one
 * noticed anything, which a light load seldom brings about. This asks for the cause instead: between the request and its
 * answer, a quorum must have been at work in the epoch of the server that answers.
 */
import type { CommitGhost } from "../../model-tests/models/servers/commit-ghost.ts";
import { SYNC_INVARIANTS } from "../../spec/invariants/sync.invariants.ts";
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import type { Server } from "../../src/server/server.ts";
import type { Line } from "../history/format.ts";

const [SEES] = SYNC_INVARIANTS;

export class SyncWatch {
  readonly #ghost: CommitGhost;
  #steps = 0;
  /** By epoch and server: the number of its last step while it served. */
  readonly #lastSteps = new Map<number, number[]>();
  /** The entry of the epoch in which a process served after its last step. */
  readonly #serving = new WeakMap<Server, number[] | undefined>();
  /** By id of a sync without an answer. */
  readonly #asked = new Map<number, { step: number; committed: number; voters: readonly number[] }>();

  constructor(ghost: CommitGhost) {
    this.#ghost = ghost;
  }

  stepped(server: Server, serves: boolean): void {
    const { currentEpoch } = server.member.peer.context;
    if (serves && !this.#lastSteps.has(currentEpoch)) this.#lastSteps.set(currentEpoch, []);
    const now = serves ? this.#lastSteps.get(currentEpoch) : undefined;
    const steps = now ?? this.#serving.get(server);
    if (steps !== undefined) steps[server.config.serverId] = ++this.#steps;
    this.#serving.set(server, now);
  }

  recorded(line: Line): { readonly name: string; readonly detail: string } | null {
    const { log, voters } = this.#ghost;
    if (line.kind === "invoke" && line.op === "sync")
      this.#asked.set(line.id, { step: this.#steps, committed: log.at(-1)?.zxid ?? 0, voters });
    const asked = line.kind === "ok" ? this.#asked.get(line.id) : undefined;
    if (line.kind !== "ok" || asked === undefined) return null;
    this.#asked.delete(line.id);
    const answer = `Server ${line.server} answers a sync of p${line.proc} at ${formatZxid(line.zxid as Zxid)}`;
    // Each committed txn could have been acknowledged.
    if (!SEES.holds({ answered: [{ acknowledgedBefore: asked.committed, known: line.zxid }] }))
      return { name: SEES.name, detail: `${answer}, but ${formatZxid(asked.committed as Zxid)} was committed before.` };
    const isConfirmed = [...this.#lastSteps.values()].some((steps) => {
      const worked = (id: number) => (steps[id] ?? 0) > asked.step;
      return worked(line.server) && 2 * voters.filter(worked).length > voters.length;
    });
    // With a reconfig in between, it is not known whose quorum was asked.
    if (isConfirmed || voters.join() !== asked.voters.join()) return null;
    return { name: "SyncAsksQuorum", detail: `${answer}, but no quorum has been in its epoch since the request.` };
  }
}
