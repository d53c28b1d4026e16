/**
 * This server's part in agreeing on a random id for its ensemble, and in refusing servers that have
 * another id. Without an id, a wrong address in zoo.cfg could let the leader of another ensemble
 * replace this server's data.
 *
 * The id is chosen by single-decree Paxos within Zab's packets: the epoch is the ballot,
 * FOLLOWERINFO the promise, NEWLEADER the proposal, and UPTODATE the decision. The rules are in
 * spec/ensemble/identity.ts; this class applies them to the id on this server's disk.
 */
import {
  accept,
  areForeign,
  decide,
  decidedId,
  type Identity,
  type Promises,
  proposalOf,
} from "../../../../spec/ensemble/identity.ts";
import type { QuorumConfig } from "../../../../spec/quorum.ts";
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import type { ServerConfig } from "../../config/config.ts";
import { lastCopyAdvice, type ServerPaths } from "../../config/operator-advice.ts";
import type { EpochStore } from "../../persistence/epoch-store.ts";
import type { RoleIdentity } from "../services/role-services.ts";

export interface EnsembleIdentityOptions {
  readonly config: Pick<ServerConfig, "serverId"> & ServerPaths;
  readonly storage: Pick<EpochStore, "identity" | "isIdentityDurable" | "writeIdentity">;
  readonly membership: { readonly quorum: QuorumConfig };
  readonly environment: Pick<Environment, "random" | "monotonicMs">;
  readonly logger: Logger;
  /** Whether this server serves in an established epoch. */
  readonly hasLeader: () => boolean;
}

/** A server of another ensemble connects every second. It is logged once in this time. */
const LOG_INTERVAL_MS = 60_000;

export class EnsembleIdentity implements RoleIdentity {
  readonly #options: EnsembleIdentityOptions;

  /** The last log message about a server of another ensemble. */
  #lastRefusal: {
    readonly atMs: number;
    readonly message: string;
    readonly hadLeader: boolean;
  } | null = null;

  constructor(options: EnsembleIdentityOptions) {
    this.#options = options;
  }

  /** The proposed or decided id that this server has stored; null if there is none. */
  get stored(): Identity | null {
    return this.#options.storage.identity;
  }

  /** Whether the write of `stored` has ended. */
  get isDurable(): boolean {
    return this.#options.storage.isIdentityDurable;
  }

  /** The id of the ensemble; null until it is decided. */
  get id(): string | null {
    return decidedId(this.stored);
  }

  /** For the operator: the message about a server of another ensemble, if one connected lately. */
  get troubles(): string[] {
    const last = this.#lastRefusal;
    const isRecent =
      last !== null && this.#options.environment.monotonicMs() < last.atMs + LOG_INTERVAL_MS;
    return isRecent ? [last.message] : [];
  }

  /** What the leader of this epoch tells its learners: the decision, or this epoch's proposal. */
  forEpoch(epoch: Epoch): Identity | null {
    const proposedIn = this.stored?.proposedIn ?? epoch;
    return proposedIn === epoch ? this.stored : null;
  }

  /**
   * Chooses and stores the leader's proposal. An id that any of the `followers` has stored takes
   * precedence over a new one, because an earlier leader may have decided it.
   */
  propose(epoch: Epoch, followers: Promises): void {
    const { config, membership } = this.#options;
    const promises = new Map([[config.serverId, this.stored], ...followers]);
    this.store(proposalOf(membership.quorum, promises, epoch, () => this.#randomId()));
  }

  /** Decides the proposal if the leader and the `followers` that have stored it are a quorum. */
  established(epoch: Epoch, followers: Promises): void {
    const { config, membership } = this.#options;
    const proposal = this.forEpoch(epoch);
    if (proposal === null) return;

    const hasStored = (id: ServerId): boolean => id === config.serverId || followers.has(id);
    this.store(decide(membership.quorum, proposal, hasStored));
  }

  /**
   * Takes the next step towards an id while the leader serves. This is needed if the epoch was
   * established with too many of Apache's servers, which take no part in the agreement.
   */
  retryAgreement(epoch: Epoch, followers: Promises): void {
    // The leader counts itself among those that have stored the proposal, so it waits for its disk.
    if (this.id !== null || !this.isDurable) return;

    const proposal = this.forEpoch(epoch);
    if (proposal === null) {
      this.propose(epoch, followers);
      return;
    }

    const withProposal = [...followers].filter(
      ([, stored]) => stored?.id === proposal.id && (stored.proposedIn ?? epoch) === epoch,
    );
    this.established(epoch, new Map(withProposal));
  }

  /** Stores a leader's proposal or decision. A decided id is never replaced. */
  store(identity: Identity | null): void {
    const { stored } = this;
    const next = accept(stored, identity);
    if (next === null) return;

    const isUnchanged = next.id === stored?.id && next.proposedIn === stored.proposedIn;
    if (!isUnchanged) this.#options.storage.writeIdentity(next);
  }

  /** Whether a server with the decided id `theirs` belongs to another ensemble. That is logged. */
  refuses(sid: ServerId, address: string, theirs: string | null, ours = this.id): boolean {
    if (!areForeign(ours, theirs)) return false;

    // A server that has lost its leader since the last message needs other advice, and at once.
    const { environment, logger, hasLeader } = this.#options;
    const isAdviceOutdated = this.#lastRefusal?.hadLeader === true && !hasLeader();
    const wasLoggedLately = this.troubles.length > 0;
    if (wasLoggedLately && !isAdviceOutdated) return true;

    const message =
      `Server ${sid} at ${address} belongs to another ensemble, and is ignored. ` +
      "If an address in a list of servers is wrong, or one side is a test ensemble with a " +
      "copied zoo.cfg, correct the list and do nothing else. " +
      `Otherwise one side has lost or replaced its data. ${this.#advice()}`;
    this.#lastRefusal = { atMs: environment.monotonicMs(), message, hadLeader: hasLeader() };

    logger({ level: "error", message, data: { code: "FOREIGN_SERVER", ours, theirs } });
    return true;
  }

  /** Both sides see a foreign server. Only the side without a leader may be told to give up. */
  #advice(): string {
    const { config, hasLeader } = this.#options;
    return hasLeader()
      ? "The other server may have the last copy of some writes. Its log says what to do."
      : `If this server finds a leader, it needs no action. If not: ${lastCopyAdvice(config)}`;
  }

  /** 64 random bits as 16 hexadecimal digits. */
  #randomId(): string {
    const { environment } = this.#options;
    const eightDigits = (): string =>
      Math.floor(environment.random() * 2 ** 32)
        .toString(16)
        .padStart(8, "0");
    return eightDigits() + eightDigits();
  }
}
