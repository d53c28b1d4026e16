/**
 * The members of this server's ensemble, and the quorum rule that follows from them.
 *
 * A configuration (`Membership`) is a list of servers with a version. The current one comes from
 * zoo.cfg, from a reconfig txn, or from the leader. The quorum rule asks for a quorum of the
 * current configuration, and `also` for a quorum of each other configuration that may still decide:
 * earlier ones (joint-configuration.ts), and the one of a reconfig that is under way.
 *
 * `LiveReconfiguration` makes the changes. Others read this object whenever they need it, or are
 * told of each new quorum rule, because the members can change while the server runs.
 */
import type { PastVoters } from "../../../../spec/ensemble/witnesses.ts";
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
import { AddressBook } from "./address-book.ts";
import { JointConfiguration } from "./joint-configuration.ts";

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface MembershipState {
  readonly text: string;
  /** The epoch metadata: the configurations that are stored in the file `currentEpoch`. */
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

  /** The whole quorum rule and the version in each peer's last vote, if they are not ours. */
  readonly ofPeers = new Map<
    ServerId,
    { readonly quorum: QuorumConfig; readonly version: number }
  >();

  /** The configuration in force, with its own quorum rule and its text. */
  #current: Membership;
  #ownQuorum: QuorumConfig;
  #text: string;

  /** The whole quorum rule: `#ownQuorum`, and the other configurations that may still decide. */
  #quorum: QuorumConfig;

  /** The configurations that have decided this server's last epoch. */
  readonly #joint = new JointConfiguration();

  /**
   * The configuration to use if the tree has no newer one. It comes from zoo.cfg or its
   * dynamicConfigFile; later it is the configuration of the last established epoch.
   */
  #fallback: Membership;

  /** Whether the operator has edited the configuration in the files. Reset by the first load. */
  #isEdited = false;

  /** Reconfigs with a lower version were replaced by a later configuration or by the operator. */
  #minVersion = 0;

  /**
   * The configuration of a reconfig that never was in force here, and that the operator's
   * configuration replaces. Other servers may have committed it, so its quorum is needed.
   */
  #unfinished: QuorumConfig | null = null;

  /**
   * Whether the configuration in the files contradicts a reconfig in the history without having a
   * higher version.
   */
  #needsVersion = false;

  readonly #next: () => QuorumConfig | null;
  readonly #changed: (quorum: QuorumConfig) => void;

  /**
   * @param current the configuration in the files
   * @param changed called with each new quorum rule
   * @param next returns the configuration of the reconfig that is under way, or null
   */
  constructor(
    current: Membership,
    changed: (quorum: QuorumConfig) => void = () => {},
    next: () => QuorumConfig | null = () => null,
  ) {
    this.#changed = changed;
    this.#next = next;
    this.#fallback = current;
    this.#current = current;
    this.#ownQuorum = quorumOf(current);
    this.#quorum = this.#ownQuorum;
    this.#text = membershipText(current);

    // A configuration from a reconfig may lack this server, or have other addresses. So those in
    // the files are remembered too.
    this.addresses.addConfiguration(current);
  }

  /** Takes what the host knows about earlier runs. To be called before the data is loaded. */
  remember({ edited, lastVersion }: ConfigurationHistory): void {
    this.#isEdited = edited;
    this.#minVersion = lastVersion;
  }

  get state(): MembershipState {
    return { text: this.#text, epochMetadata: this.#joint.epochMetadata, quorum: this.#quorum };
  }

  /** Restores `state`. */
  resume({ text, epochMetadata, quorum }: MembershipState): void {
    const current = parseMembership(text);
    if (current !== null) this.#setCurrent(current);
    this.#joint.recovered(epochMetadata);
    this.#quorum = quorum;
  }

  /** The configuration in force. */
  get current(): Membership {
    return this.#current;
  }

  /** The quorum rule: a quorum of the current configuration, and of all that still decide. */
  get quorum(): QuorumConfig {
    return this.#quorum;
  }

  /**
   * The servers whose acks may have counted in this server's last epoch. A server that was only
   * added to zoo.cfg is not among them.
   */
  get pastVoters(): readonly ServerId[] {
    const configurations = [...this.#joint.configurations, ...(this.#quorum.also ?? [])];
    return [...new Set(configurations.flatMap(({ voters }) => voters))];
  }

  /**
   * The configurations that may have acknowledged writes. One that only an edit of zoo.cfg has made
   * is not among them before an epoch has stored it.
   */
  get deciding(): readonly PastVoters[] {
    const [last, ...earlier] = this.#joint.configurations;
    const isFromReconfig = counterOf(this.#current.version as Zxid) > 0 && !this.#needsVersion;
    const isOwnUsed = last === undefined || isFromReconfig;

    const used = [...earlier, ...(isOwnUsed ? [this.#ownQuorum] : []), ...this.#pending];
    const deciding = used.map((quorum) => ({ quorum, isUsed: true }));
    if (last === undefined) return deciding;

    // The earlier configurations are forgotten as soon as the last one is established.
    return [{ quorum: last, isUsed: earlier.length === 0 }, ...deciding];
  }

  /** The configuration of the reconfig that is under way, if there is one. */
  get #pending(): QuorumConfig[] {
    const next = this.#next();
    return next === null ? [] : [next];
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
    return this.#text + this.#joint.suffixFor(this.#ownQuorum);
  }

  /** The disk has been read. `epochMetadata`: the epoch metadata in `currentEpoch`. */
  recovered(epochMetadata: string | null): void {
    this.#joint.recovered(epochMetadata);
    if (this.#unfinished !== null) this.#joint.addUnfinished(this.#unfinished);
    this.update();
  }

  /**
   * The epoch metadata to write with a new `currentEpoch`. A leader's epoch is decided by its own
   * configuration, together with those that have decided before. A learner has stored the
   * configurations of its leader in `follows`.
   */
  epochMetadataFor(role: "leader" | "learner"): string | null {
    if (role === "leader") {
      this.#joint.proposed(this.#ownQuorum);
      this.update();
    }
    return this.#joint.epochMetadata;
  }

  /**
   * Called at NEWLEADER, with the leader's configuration. The quorum rule is not computed again
   * here: that happens when the epoch is established, or when the role ends.
   */
  follows(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders === null) return;
    this.#joint.promised(quorumOf(leaders), newLeaderText);
  }

  /**
   * The txn of a reconfig was applied to the tree. Unless it `isCommitted`, the earlier
   * configuration keeps deciding too: a later leader may truncate the txn.
   * @returns the new epoch metadata
   */
  activate(text: string, { isCommitted }: { readonly isCommitted: boolean }): string | null {
    const next = parseMembership(text);
    if (next === null) return this.#joint.epochMetadata;

    this.#setCurrent(next);
    if (isCommitted) this.#joint.decided(this.#ownQuorum);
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
    const listed = this.#fallback;
    const inTree = reconfigIn(text);
    const lastReconfig = reconfigIn(logged) ?? inTree;
    const differsFromListed =
      lastReconfig !== null &&
      membershipText({ ...lastReconfig, version: listed.version }) !== membershipText(listed);

    // An edit by the operator replaces all reconfigs in the history. If the last one never took
    // effect here, other servers may still have committed it.
    if (this.#isEdited && differsFromListed) {
      if (lastReconfig.version > Math.max(this.#minVersion, listed.version)) {
        this.#unfinished = quorumOf(lastReconfig);
      }
      this.#minVersion = Math.max(this.#minVersion, lastReconfig.version + 1);
    }
    this.#isEdited = false;

    if (inTree !== null && inTree.version > listed.version && inTree.version >= this.#minVersion) {
      this.#setCurrent(inTree);
    } else {
      // This also undoes a reconfig that was truncated. If a reconfig in the history has the higher
      // version, other servers would prefer that one, until this server leads and renews the
      // version.
      this.#setCurrent(listed);
      this.#needsVersion =
        differsFromListed &&
        lastReconfig.version >= listed.version &&
        differences(lastReconfig, listed).length > 0;
    }

    this.update();
  }

  /**
   * Whether the configuration of this reconfig was replaced, so that its txn changes nothing when
   * it is applied.
   */
  isReplaced(text: string): boolean {
    const version = parseMembership(text)?.version ?? 0;
    return version < Math.max(this.#minVersion, this.#current.version);
  }

  /**
   * Called when this server begins an epoch as the leader. A configuration from a file gets a
   * version then, so that it has precedence over the files of other servers and over earlier
   * reconfigs.
   */
  assignVersion(version: Zxid): void {
    if (this.#current.version === 0 || this.#needsVersion) {
      this.#setCurrent({ ...this.#current, version });
    }
  }

  /** A learner adopts its leader's configuration if that is newer. */
  adopt(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders !== null && leaders.version > this.#current.version) this.#setCurrent(leaders);
  }

  /** Makes this the configuration in force. The quorum rule changes with the next `update`. */
  #setCurrent(given: Membership): void {
    const next = withUsableHosts(given, this.#current);
    this.#needsVersion = false;
    this.#current = next;
    this.#ownQuorum = quorumOf(next);
    this.#text = membershipText(next);
  }

  /**
   * The epoch is established, so its configuration alone decides from now on.
   * @returns the new epoch metadata, or null if it has not changed
   */
  established(): string | null {
    this.#fallback = this.#current;
    this.#unfinished = null;

    const changed = this.#joint.established();
    this.update();
    return changed ? this.#joint.epochMetadata : null;
  }

  /** Computes the quorum rule again, and calls `changed` if it differs from the last one. */
  update(): void {
    const also = [...this.#joint.otherThan(this.#ownQuorum), ...this.#pending];
    const quorum = also.length === 0 ? this.#ownQuorum : { ...this.#ownQuorum, also };
    if (JSON.stringify(quorum) === JSON.stringify(this.#quorum)) return;

    this.#quorum = quorum;
    this.#changed(quorum);
  }
}

/**
 * Parses a configuration, and returns it only if a reconfig txn has made it. Its version is then
 * the zxid of that txn. A version with the counter 0 marks a copy of some server's file.
 */
function reconfigIn(text: string | null): Membership | null {
  const configuration = text === null ? null : parseMembership(text);
  return configuration !== null && counterOf(configuration.version as Zxid) > 0
    ? configuration
    : null;
}
