/**
 * Notices that a server waits in vain, which ends its sleep (decision 13). Traffic cannot be the
 * signal, because a healthy ensemble under load needs no fast heartbeats. So the server looks
 * twice, a beat apart, and is alarmed if something that it waited for has made no progress in
 * between.
 */
import type { ClientService } from "../../requests/client-service.ts";
import type { ElectionPort } from "../election/election-port.ts";
import type { Roles } from "../peer.ts";

export interface WaitsOptions {
  readonly roles: Readonly<Roles>;
  readonly service: Pick<ClientService, "awaitsEnsemble">;
  readonly port: Pick<ElectionPort, "detectors">;
}

export class Waits {
  readonly #options: WaitsOptions;

  /** For each thing that was awaited at the last look, whether it has made no progress since. */
  #watched: (() => boolean)[] = [];

  constructor(options: WaitsOptions) {
    this.#options = options;
  }

  /** Whether a request, a report or a commit is under way. It is cheap enough for every turn. */
  get isAnyUnderWay(): boolean {
    const { roles, service } = this.#options;
    const primary = roles.leader?.primary;
    if (primary == null) return service.awaitsEnsemble;

    return primary.broadcast.outstandingCount > 0 || primary.readIndex.isInRound;
  }

  /** Whether something that was awaited at the last call of `watch` has made no progress since. */
  get isAnyStuck(): boolean {
    return this.#watched.some((isStuck) => isStuck());
  }

  /** Records what is awaited now, and returns whether there is anything. */
  watch(): boolean {
    const { roles, service, port } = this.#options;
    const watched: (() => boolean)[] = [];

    // A leader waits for commits, and for a quorum to answer its pings. So it also stays awake on a
    // slow network, where the answer to an alarm would come too late to prevent a suspicion.
    const primary = roles.leader?.primary;
    if (primary != null) {
      const { broadcast, readIndex } = primary;
      const { lastCommitted, outstandingCount } = broadcast;
      if (outstandingCount > 0) watched.push(() => broadcast.lastCommitted === lastCommitted);

      const isAnswered = readIndex.watchPings();
      if (!isAnswered()) watched.push(() => !isAnswered());
    }

    // For a learner, any byte from its leader is progress: a leader that is stuck notices that.
    const link = roles.learner?.connection.link;
    if (link !== undefined && service.awaitsEnsemble) {
      const { lastActivityMs } = link;
      watched.push(() => link.lastActivityMs === lastActivityMs);
    }

    for (const detector of port.detectors.values()) {
      if (detector.isLate) watched.push(() => detector.isLate);
    }

    this.#watched = watched;
    return watched.length > 0;
  }
}
