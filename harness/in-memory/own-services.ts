/** Production's id, secret, floor and history, for roles that run without the rest of a server. */
import type { QuorumConfig } from "../../spec/quorum.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import type { Logger } from "../../src/common/io/environment.ts";
import type { PeerVersion } from "../../src/common/protocol/quorum/peer-version.ts";
import type { ServerConfig } from "../../src/server/config/config.ts";
import {
  EnsembleIdentity,
  type EnsembleIdentityOptions,
} from "../../src/server/replication/membership/ensemble-identity.ts";
import {
  EnsembleSecret,
  type EnsembleSecretOptions,
} from "../../src/server/replication/membership/ensemble-secret.ts";
import {
  OwnHistory,
  type OwnHistoryOptions,
} from "../../src/server/replication/services/own-history.ts";
import type { RoleServices } from "../../src/server/replication/services/role-services.ts";
import { ExpiryFloor } from "../../src/server/sessions/floor.ts";
import { configOf } from "./scenario-ensemble.ts";

export interface OwnServicesOptions extends Pick<RoleServices, "self" | "standing" | "nowMs"> {
  readonly membership: { readonly quorum: QuorumConfig };
  readonly storage: OwnHistoryOptions["storage"] & {
    readonly epochs: EnsembleIdentityOptions["storage"] & EnsembleSecretOptions["storage"];
  };
  readonly database: OwnHistoryOptions["replica"]["database"];
  readonly logger: Logger;

  /** What the votes of all other members are taken to have shown. */
  readonly peersVersion: PeerVersion;

  /** A number from 0 to below 1, from which a leader makes the id of the ensemble. */
  random(): number;
}

/** Default settings, by the server's id. A search needs them in each of its steps. */
const configs = new Map<ServerId, ServerConfig>();

export function ownServices(
  options: OwnServicesOptions,
): Pick<RoleServices, "identity" | "secret" | "floor" | "history"> {
  const { self, standing, membership, storage, database, logger, random, nowMs } = options;
  const config = configs.getOrInsertComputed(self, () =>
    configOf(self, [self, self + 1], { servers: self + 1, config: "" }),
  );
  const environment = { monotonicMs: nowMs, random };
  const shared = { config, storage: storage.epochs, environment, logger };

  return {
    identity: new EnsembleIdentity({ ...shared, membership, hasLeader: () => false }),
    secret: new EnsembleSecret({
      ...shared,
      membership: {
        get current() {
          return { servers: membership.quorum.voters.map((id) => ({ id })) };
        },
      },
      cryptography: { randomBytes: (count) => Buffer.alloc(count) },
      versionOf: () => options.peersVersion,
    }),
    floor: new ExpiryFloor(environment, config.syncLimitTicks * config.tickTimeMs),
    history: new OwnHistory({ ...shared, storage, replica: { database }, standing }),
  };
}
