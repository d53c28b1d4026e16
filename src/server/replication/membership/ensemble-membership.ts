/**
 * The present members of this server's ensemble. Roles and cores read it whenever they need it and
 * keep no copy, because it can change while the server runs; charts are notified of changes by an
 * event.
 */
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import { counterOf, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import {
  differences,
  type Membership,
  membershipText,
  parseMembership,
  quorumOf,
  withUsableHosts,
} from "../../config/ensemble/membership.ts";
import { STANDALONE_METADATA } from "../../persistence/storage-facts.ts";
import { AddressBook } from "./address-book.ts";
import { JointConfiguration } from "./joint-configuration.ts";
import { STANDALONE_HISTORY_AT_STAKE } from "./standalone-history.ts";

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface MembershipState {
  readonly text: string;
  /** The joint configuration, as in `currentEpoch`. */
  readonly epochMetadata: string | null;
  readonly quorum: QuorumConfig;
}

/** What the host knows about the time when this server last served. */
export interface ConfigurationHistory {
  /**
   * Whether the operator has changed the configuration in the files since then; true if that is
   * unknown.
   */
  readonly edited: boolean;
  /** Version of the configuration that was in force; 0 if unknown. */
  readonly lastVersion: number;
}

export class EnsembleMembership {
  readonly addresses = new AddressBook(() => this.#current);
  /**
   * From zoo.cfg or its dynamicConfigFile; later the configuration of the last established epoch.
   */
  #listed: Membership;
  /** Whether the configuration in the files is edited, until the data is loaded. */
  #edited = false;
  /** Reconfigs with a lower version were replaced by a later configuration or by the operator. */
  #minVersion = 0;
  /**
   * The configuration of a reconfig that the operator's configuration replaces, and that never was
   * in force here.
   */
  #unfinished: QuorumConfig | null = null;
  /**
   * Whether the configuration in the files contradicts a reconfig in the history without having a
   * higher version.
   */
  #needsVersion = false;
  /** The configuration of a reconfig that is under way, which the reconfig chart has. */
  readonly #next: () => QuorumConfig | null;
  readonly #joint: JointConfiguration;
  /** Called when the quorum rule changes. */
  readonly #changed: (quorum: QuorumConfig) => void;
  /** Whether everything in the log was acknowledged before this server joined an ensemble. */
  #standaloneHistory = false;
  #current: Membership;
  #own: QuorumConfig;
  #quorum: QuorumConfig;
  #text: string;

  constructor(
    current: Membership,
    changed: (quorum: QuorumConfig) => void = () => {},
    next: () => QuorumConfig | null = () => null,
    joint: JointConfiguration = new JointConfiguration(),
  ) {
    this.#changed = changed;
    this.#next = next;
    this.#joint = joint;
    this.#listed = current;
    this.#current = current;
    // A configuration from a reconfig may lack this server or have other addresses.
    this.addresses.heard(current);
    this.#own = quorumOf(current);
    this.#quorum = this.#own;
    this.#text = membershipText(current);
  }

  /** To be called before the data is loaded. */
  remember({ edited, lastVersion }: ConfigurationHistory): void {
    this.#edited = edited;
    this.#minVersion = lastVersion;
  }

  get state(): MembershipState {
    return { text: this.#text, epochMetadata: this.#joint.epochMetadata, quorum: this.#quorum };
  }

  /** Restores `state`. */
  resume({ text, epochMetadata, quorum }: MembershipState): void {
    const current = parseMembership(text);
    if (current !== null) this.#take(current);
    this.#joint.recovered(epochMetadata);
    this.#quorum = quorum;
  }

  get current(): Membership {
    return this.#current;
  }

  /**
   * The quorum rule: a quorum of the own configuration and of earlier configurations that still
   * decide.
   */
  get quorum(): QuorumConfig {
    return this.#quorum;
  }

  /** Whether the server is in this configuration, or votes in another one that still decides. */
  has(id: ServerId): boolean {
    return isVoter(this.#quorum, id) || this.#current.servers.some((server) => server.id === id);
  }

  /** Whether the server is a member, or a member lists it. */
  knows(id: ServerId): boolean {
    return this.has(id) || this.addresses.of(id)?.quorumPort != null;
  }

  /** Text of the configuration as in /zookeeper/config. */
  get text(): string {
    return this.#text;
  }

  /**
   * Text of the configuration for NEWLEADER and notifications, with the earlier ones that still
   * decide.
   */
  get newLeaderText(): string {
    return this.#text + this.#joint.addition(this.#own);
  }

  /** Why a leader must not replace this server's history, or null. */
  get refusalToJoin(): string | null {
    return this.#standaloneHistory ? STANDALONE_HISTORY_AT_STAKE : null;
  }

  /** `epochMetadata`: the second line of `currentEpoch`. */
  recovered(epochMetadata: string | null): void {
    this.#standaloneHistory = epochMetadata === STANDALONE_METADATA;
    this.#joint.recovered(epochMetadata);
    if (this.#unfinished !== null) this.#joint.mayDecide(this.#unfinished);
    this.update();
  }

  /**
   * The epoch metadata for the `currentEpoch` that is being written. The epoch of a leader is
   * decided by the leader's configuration.
   */
  epochMetadataFor(role: "leader" | "learner"): string | null {
    this.#standaloneHistory = false;
    if (role === "leader") {
      this.#joint.proposed(this.#own);
      this.update();
    }
    return this.#joint.epochMetadata;
  }

  /**
   * Called at NEWLEADER, with the leader's configuration. The change of the quorum is reported
   * after this role has ended.
   */
  follows(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders === null) return;
    this.#joint.promised(quorumOf(leaders), newLeaderText);
  }

  /**
   * The txn of a reconfig was applied to the tree. `committed`: false if it is only logged here.
   * @returns the new epoch metadata
   * for `currentEpoch`
   */
  activate(text: string, committed: boolean): string | null {
    const next = parseMembership(text);
    if (next === null) return this.#joint.epochMetadata;
    this.#take(next);
    if (committed) this.#joint.decided(this.#own);
    this.update();
    return this.#joint.epochMetadata;
  }

  /**
   * The tree was loaded. Its configuration is used only if a reconfig made it after the
   * configuration in the files was written.
   * @param text the configuration in the tree, or null
   * @param logged the configuration of a later reconfig that is logged and not applied, or null
   */
  reloaded(text: string | null, logged: string | null = null): void {
    const listed = this.#listed;
    const found = reconfigIn(text);
    const last = reconfigIn(logged) ?? found;
    const isOther =
      last !== null &&
      membershipText({ ...last, version: listed.version }) !== membershipText(listed);
    if (this.#edited && isOther) {
      if (last.version > Math.max(this.#minVersion, listed.version)) {
        this.#unfinished = quorumOf(last);
      }
      this.#minVersion = Math.max(this.#minVersion, last.version + 1);
    }
    this.#edited = false;
    if (found !== null && found.version > listed.version && found.version >= this.#minVersion) {
      this.#take(found);
    } else {
      this.#take(listed);
      this.#needsVersion =
        isOther && last.version >= listed.version && differences(last, listed).length > 0;
    }
    this.update();
  }

  /**
   * Whether the configuration of this reconfig was replaced, so that its txn changes nothing when
   * it is applied.
   */
  isReplaced(text: string): boolean {
    return (
      (parseMembership(text)?.version ?? 0) < Math.max(this.#minVersion, this.#current.version)
    );
  }

  /**
   * The first epoch of a configuration from a file gives the configuration a version, so that it
   * has precedence over all other configurations from files and over earlier reconfigs.
   */
  establish(version: Zxid): void {
    if (this.#current.version === 0 || this.#needsVersion) {
      this.#take({ ...this.#current, version });
    }
  }

  /** A learner adopts its leader's configuration if that is newer. */
  adopt(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders !== null && leaders.version > this.#current.version) this.#take(leaders);
  }

  #take(given: Membership): void {
    const next = withUsableHosts(given, this.#current);
    this.#needsVersion = false;
    this.#current = next;
    this.#own = quorumOf(next);
    this.#text = membershipText(next);
  }

  /** The epoch is established. @returns the new epoch metadata, or null if it has not changed */
  established(): string | null {
    this.#listed = this.#current;
    this.#unfinished = null;
    const changed = this.#joint.established();
    this.update();
    return changed ? this.#joint.epochMetadata : null;
  }

  /** Computes the quorum rule, and reports a change. */
  update(): void {
    const next = this.#next();
    const also = [...this.#joint.besides(this.#own), ...(next === null ? [] : [next])];
    const quorum = also.length === 0 ? this.#own : { ...this.#own, also };
    if (JSON.stringify(quorum) === JSON.stringify(this.#quorum)) return;
    this.#quorum = quorum;
    this.#changed(quorum);
  }
}

/**
 * null unless a txn has made this configuration. A version at the start of an epoch marks a copy of
 * some server's file.
 */
function reconfigIn(text: string | null): Membership | null {
  const configuration = text === null ? null : parseMembership(text);
  return configuration !== null && counterOf(configuration.version as Zxid) > 0
    ? configuration
    : null;
}
