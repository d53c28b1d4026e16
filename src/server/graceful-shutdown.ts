/**
 * The end of a server that leads. Another server takes over first, so that clients of the others do not notice; then
 * this server's own clients get the answers to their requests, and are disconnected.
 *
 * If no other server can take over, or this takes too long, the server stops at once.
 */
import { isQuorum } from "../../spec/quorum.ts";
import type { Effects } from "../common/io/inputs-and-effects.ts";
import type { EnsembleMember } from "./replication/ensemble-member.ts";
import { type ClientService, NEXT_TURN } from "./requests/client-service.ts";

/** From the order to stop until the end of the process. */
const LIMIT_MS = 1000;
const POLL_MS = 5;

export class GracefulShutdown {
  readonly #member: EnsembleMember;
  readonly #service: ClientService;
  readonly #untilMs: number;
  #disconnects = false;

  private constructor(member: EnsembleMember, service: ClientService, nowMs: number) {
    this.#member = member;
    this.#service = service;
    this.#untilMs = nowMs + LIMIT_MS;
  }

  /** Null if this server does not lead, or if no other server can take over. */
  static begin(member: EnsembleMember, service: ClientService, nowMs: number): GracefulShutdown | null {
    return member.stepDown() ? new GracefulShutdown(member, service, nowMs) : null;
  }

  /** Called at the end of each turn. Returns whether the server can stop now. */
  progress(nowMs: number, effects: Effects): boolean {
    const { peer, lastTransfer, primary } = this.#member;
    if (nowMs >= this.#untilMs) return true;
    effects.push({ type: "timer.set", id: NEXT_TURN, delayMs: POLL_MS });
    if (lastTransfer?.ended === false) return false;
    // Nobody else leads, or nobody else can: all servers may be stopping.
    if (primary !== null || !this.#reachesQuorum()) return true;
    if (!peer.matches("following.broadcast")) return false;
    if (!this.#disconnects) {
      this.#disconnects = true;
      // Otherwise its clients would return at once.
      this.#member.ports.close("client");
      effects.push({ type: "unlisten", port: "secureClient" });
    }
    return this.#service.disconnectAnswered(effects);
  }

  #reachesQuorum(): boolean {
    const { quorum } = this.#member;
    const unreachable = this.#member.unreachable().map(({ id }) => id);
    return isQuorum(quorum, (id) => !unreachable.includes(id));
  }
}
