/**
 * This server's part in agreeing on the id of its ensemble (spec/ensemble/identity.ts), and in
 * refusing other ensembles.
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
import type { EpochStore } from "../../persistence/epoch-store.ts";
import { IDENTITY_FILE } from "../../persistence/identity-file.ts";
import type { RoleIdentity } from "../role-services.ts";

export interface EnsembleIdentityOptions {
  readonly config: Pick<ServerConfig, "serverId" | "dataDir">;
  readonly storage: Pick<EpochStore, "identity" | "isIdentityDurable" | "writeIdentity">;
  readonly membership: { readonly quorum: QuorumConfig };
  readonly environment: Pick<Environment, "random" | "monotonicMs">;
  readonly logger: Logger;
}

/** A foreign server calls every second. It is reported once in this time. */
const REPORT_INTERVAL_MS = 60_000;

export class EnsembleIdentity implements RoleIdentity {
  readonly #options: EnsembleIdentityOptions;
  #lastReport: { readonly atMs: number; readonly message: string } | null = null;

  constructor(options: EnsembleIdentityOptions) {
    this.#options = options;
  }

  get stored(): Identity | null {
    return this.#options.storage.identity;
  }

  get isDurable(): boolean {
    return this.#options.storage.isIdentityDurable;
  }

  /** null until it is decided. */
  get id(): string | null {
    return decidedId(this.stored);
  }

  /** A sentence about a foreign server that was met lately. */
  get troubles(): string[] {
    const last = this.#lastReport;
    const isRecent =
      last !== null && this.#options.environment.monotonicMs() < last.atMs + REPORT_INTERVAL_MS;
    return isRecent ? [last.message] : [];
  }

  of(epoch: Epoch): Identity | null {
    return (this.stored?.proposedIn ?? epoch) === epoch ? this.stored : null;
  }

  propose(epoch: Epoch, followers: Promises): void {
    const { config, membership, environment } = this.#options;
    const promises = new Map([[config.serverId, this.stored], ...followers]);
    const half = () =>
      Math.floor(environment.random() * 2 ** 32)
        .toString(16)
        .padStart(8, "0");
    this.told(proposalOf(membership.quorum, promises, epoch, () => half() + half()));
  }

  established(epoch: Epoch, followers: Promises): void {
    const { config, membership } = this.#options;
    const proposal = this.of(epoch);
    if (proposal !== null) {
      this.told(
        decide(membership.quorum, proposal, (id) => id === config.serverId || followers.has(id)),
      );
    }
  }

  catchUp(epoch: Epoch, followers: Promises): void {
    if (this.id !== null || !this.isDurable) return;
    const proposal = this.of(epoch);
    if (proposal === null) return this.propose(epoch, followers);
    const storing = [...followers].filter(
      ([, it]) => it?.id === proposal.id && (it.proposedIn ?? epoch) === epoch,
    );
    this.established(epoch, new Map(storing));
  }

  told(identity: Identity | null): void {
    const { stored } = this;
    const next = accept(stored, identity);
    if (next === null || (next.id === stored?.id && next.proposedIn === stored.proposedIn)) return;
    this.#options.storage.writeIdentity(next);
  }

  refuses(sid: ServerId, address: string, theirs: string | null, ours = this.id): boolean {
    if (!areForeign(ours, theirs)) return false;
    if (this.troubles.length > 0) return true;
    const { config, environment, logger } = this.#options;
    const message =
      `Server ${sid} at ${address} belongs to another ensemble, and is ignored. ` +
      "Correct the list of servers that has the wrong address. " +
      "If the two are meant to be one ensemble, one side has lost or replaced its data, " +
      "and the other may have the last copy: see `zoetrope salvage`.";
    this.#lastReport = { atMs: environment.monotonicMs(), message };
    const file = `${config.dataDir}/version-2/${IDENTITY_FILE}`;
    logger({ level: "error", message, data: { code: "FOREIGN_SERVER", ours, theirs, file } });
    return true;
  }
}
