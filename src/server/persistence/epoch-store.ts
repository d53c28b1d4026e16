/**
 * What a member of an ensemble must remember besides its history (`storage.epochs`):
 *
 * - `acceptedEpoch`, the newest epoch that it has promised to follow;
 * - `currentEpoch`, the newest epoch whose leader it has synchronized with;
 * - the epoch metadata, a second line in the file currentEpoch (epoch-metadata.ts);
 * - the identity, which is the id of its ensemble;
 * - the secret for the passwords of sessions, which a standalone server has too.
 *
 * Each write is answered by a fact once it is durable. `EpochFiles` does the work on the files.
 */
import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../spec/ensemble/session-secret.ts";
import { type Epoch, NO_EPOCH } from "../../../spec/vocabulary.ts";
import type { EpochFiles } from "./epoch-files.ts";
import { originIn, REPAIR_METADATA } from "./epoch-metadata.ts";
import type { LogWriter } from "./log/log-writer.ts";
import type { EpochKind } from "./storage-facts.ts";
import type { StorageServices } from "./storage-services.ts";

export class EpochStore {
  readonly #services: StorageServices;
  readonly #files: EpochFiles;
  readonly #log: Pick<LogWriter, "hold" | "release">;

  constructor(
    services: StorageServices,
    files: EpochFiles,
    log: Pick<LogWriter, "hold" | "release">,
  ) {
    this.#services = services;
    this.#files = files;
    this.#log = log;
  }

  /** Replaces an epoch file atomically. Answered by EPOCH_WRITTEN. */
  writeEpoch(kind: EpochKind, epoch: Epoch, epochMetadata: string | null = null): void {
    const { chart, config, report } = this.#services;
    if (!chart.isOpen) return;

    // currentEpoch says how recent the history on the disk is. If txns are not logged, that history
    // stays as it is, and so must the file.
    if (kind === "currentEpoch" && !config.logsTxns) {
      report({ type: "EPOCH_WRITTEN", kind, epoch });
      return;
    }

    this.#files.write(kind, epoch, epochMetadata, () =>
      report({ type: "EPOCH_WRITTEN", kind, epoch }),
    );
  }

  /** Changes only the metadata of `currentEpoch`. Answered by EPOCH_METADATA_WRITTEN. */
  writeEpochMetadata(currentEpoch: Epoch, epochMetadata: string | null): void {
    const { chart, config, report } = this.#services;
    if (!chart.isOpen || !config.logsTxns) return;

    // Later txns wait for this write. After a crash, the next reconfig must not be found in the log
    // beside metadata that does not know of this one.
    this.#log.hold();

    // Until the server has acknowledged a leader's history, the disk must go on saying that a
    // repair has begun, or that no ensemble has accepted this history.
    const stored = this.#files.epochMetadata;
    const staysUnderRepair = currentEpoch === NO_EPOCH && this.isUnderRepair;
    const written = staysUnderRepair || originIn(stored) !== "ensemble" ? stored : epochMetadata;

    this.#files.write("currentEpoch", currentEpoch, written, () => {
      this.#log.release();
      report({ type: "EPOCH_METADATA_WRITTEN" });
    });
  }

  /** The epoch in the file, also for a standalone server, which does not use it. */
  get storedCurrentEpoch(): Epoch | null {
    return this.#files.currentEpoch;
  }

  /**
   * Whether the server has given up its vote, and has not acknowledged a leader's history since.
   */
  get isUnderRepair(): boolean {
    return this.#services.config.logsTxns && this.#files.epochMetadata === REPAIR_METADATA;
  }

  /**
   * The id of the ensemble, or a proposal for it; null before the recovery, or if there is none.
   */
  get identity(): Identity | null {
    return this.#files.identity;
  }

  get isIdentityDurable(): boolean {
    return this.#files.pendingWrites === 0;
  }

  /** Answered by IDENTITY_WRITTEN. */
  writeIdentity(identity: Identity): void {
    const { chart, report } = this.#services;
    if (!chart.isOpen) return;

    this.#files.writeIdentity(identity, () => report({ type: "IDENTITY_WRITTEN" }));
  }

  /** null before the recovery, or if there is none. */
  get secret(): SessionSecret | null {
    return this.#files.secret;
  }

  /** Answered by SECRET_WRITTEN. */
  writeSecret(secret: SessionSecret): void {
    const { chart, report } = this.#services;
    if (!chart.isOpen) return;

    // Later txns wait for this write. After a crash, no session must be left without its password.
    this.#log.hold();
    this.#files.writeSecret(secret, () => {
      this.#log.release();
      report({ type: "SECRET_WRITTEN" });
    });
  }
}
