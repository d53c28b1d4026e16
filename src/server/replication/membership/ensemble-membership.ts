/**
 * The present members of this server's ensemble. Roles and cores read it whenever they need it and keep no copy,
 * because it can change while the server runs; charts are notified of changes by an event.
 */
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import { counterOf, type ServerId, type Zxid } from "../../../../spec/vocabulary.ts";
import {
  differences,
  type Membership,
  membershipText,
  parseMembership,
  quorumOf,
} from "../../config/ensemble/membership.ts";
import { STANDALONE_NOTE } from "../../persistence/storage-facts.ts";
import { AddressBook } from "./address-book.ts";
import { DecidingLists } from "./joint-configuration.ts";
import { STANDALONE_HISTORY_AT_STAKE } from "./standalone-history.ts";

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface MembershipState {
  readonly text: string;
  /** The deciding lists, as in `currentEpoch`. */
  readonly note: string | null;
  readonly proposed: QuorumConfig | null;
  readonly quorum: QuorumConfig;
}

/** What the host knows about the time when this server last served. */
export interface ListHistory {
  /** Whether the operator has changed the configured list since then; true if that is unknown. */
  readonly edited: boolean;
  /** Version of the list that was in force; 0 if unknown. */
  readonly lastVersion: number;
}

export class EnsembleMembership {
  readonly addresses = new AddressBook(() => this.#current);
  /** From zoo.cfg or its dynamicConfigFile; later the list of the last established epoch. */
  #listed: Membership;
  /** Whether the configured list is edited, until the data is loaded. */
  #edited = false;
  /** Reconfigs with a lower version were replaced by a later list or by the operator. */
  #minVersion = 0;
  /** The list of a reconfig that the operator's list replaces, and that never was in force here. */
  #unfinished: QuorumConfig | null = null;
  /** Whether the configured list contradicts a reconfig in the history without having a higher version. */
  #needsVersion = false;
  /** The list of a reconfig that is proposed but not committed. Until then, a quorum of this list is needed as well. */
  #proposed: QuorumConfig | null = null;
  readonly #deciding: DecidingLists;
  /** Called when the set of deciding servers changes. */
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
    deciding: DecidingLists = new DecidingLists(),
  ) {
    this.#changed = changed;
    this.#deciding = deciding;
    this.#listed = current;
    this.#current = current;
    // The reconfigured list may lack this server or have other addresses.
    this.addresses.heard(current);
    this.#own = quorumOf(current);
    this.#quorum = this.#own;
    this.#text = membershipText(current);
  }

  /** To be called before the data is loaded. */
  remember({ edited, lastVersion }: ListHistory): void {
    this.#edited = edited;
    this.#minVersion = lastVersion;
  }

  get state(): MembershipState {
    return { text: this.#text, note: this.#deciding.note, proposed: this.#proposed, quorum: this.#quorum };
  }

  /** Restores `state`. */
  resume({ text, note, proposed, quorum }: MembershipState): void {
    const current = parseMembership(text);
    if (current !== null) this.#take(current);
    this.#deciding.recovered(note);
    this.#proposed = proposed;
    this.#quorum = quorum;
  }

  get current(): Membership {
    return this.#current;
  }

  /** The quorum rule: a quorum of the own list and of earlier lists that still decide. */
  get quorum(): QuorumConfig {
    return this.#quorum;
  }

  /** Text of the list as in /zookeeper/config and notifications. */
  get text(): string {
    return this.#text;
  }

  /** Text of the list for a leader's NEWLEADER. */
  get newLeaderText(): string {
    return this.#text + this.#deciding.addition(this.#own);
  }

  /** Why a leader must not replace this server's history, or null. */
  get refusalToJoin(): string | null {
    return this.#standaloneHistory ? STANDALONE_HISTORY_AT_STAKE : null;
  }

  /** `note`: the second line of `currentEpoch`. */
  recovered(note: string | null): void {
    this.#standaloneHistory = note === STANDALONE_NOTE;
    this.#deciding.recovered(note);
    if (this.#unfinished !== null) this.#deciding.mayDecide(this.#unfinished);
    this.#update();
  }

  /** The note for the `currentEpoch` that is being written. The epoch of a leader is decided by the leader's list. */
  noteFor(role: "leader" | "learner"): string | null {
    this.#standaloneHistory = false;
    if (role === "leader") {
      this.#deciding.proposed(this.#own);
      this.#update();
    }
    return this.#deciding.note;
  }

  /** Called at NEWLEADER, with the leader's list. The change of the quorum is reported after this role has ended. */
  follows(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders === null) return;
    this.#deciding.promised(quorumOf(leaders), newLeaderText);
  }

  roleEnded(): void {
    this.#update();
  }

  /** Whether a reconfig is under way. */
  get changing(): boolean {
    return this.#proposed !== null;
  }

  /** Whether the newest list has a vote for the server: the one of a reconfig that is under way, or else the present one. */
  keeps(server: ServerId): boolean {
    return isVoter(this.#proposed ?? this.#own, server);
  }

  /** This leader proposes a list; from now on quorums of both lists are needed. */
  propose(next: Membership): void {
    this.#proposed = quorumOf(next);
    this.#update();
  }

  /**
   * The txn of a reconfig was applied to the tree. `committed`: false if it is only logged here. @returns the new note
   * for `currentEpoch`
   */
  activate(text: string, committed: boolean): string | null {
    const next = parseMembership(text);
    if (next === null) return this.#deciding.note;
    this.#take(next);
    if (committed) this.#deciding.decided(this.#own);
    this.#update();
    return this.#deciding.note;
  }

  /**
   * The tree was loaded. Its list is used only if a reconfig made it after the configured list was written.
   * @param text the list in the tree, or null
   * @param logged the list of a later reconfig that is logged and not applied, or null
   */
  reloaded(text: string | null, logged: string | null = null): void {
    const listed = this.#listed;
    const found = reconfigIn(text);
    const last = reconfigIn(logged) ?? found;
    const isOther = last !== null && membershipText({ ...last, version: listed.version }) !== membershipText(listed);
    if (this.#edited && isOther) {
      if (last.version > Math.max(this.#minVersion, listed.version)) this.#unfinished = quorumOf(last);
      this.#minVersion = Math.max(this.#minVersion, last.version + 1);
    }
    this.#edited = false;
    if (found !== null && found.version > listed.version && found.version >= this.#minVersion) this.#take(found);
    else {
      this.#take(listed);
      this.#needsVersion = isOther && last.version >= listed.version && differences(last, listed).length > 0;
    }
    this.#update();
  }

  /** Whether the list of this reconfig was replaced, so that its txn changes nothing when it is applied. */
  isReplaced(text: string): boolean {
    return (parseMembership(text)?.version ?? 0) < Math.max(this.#minVersion, this.#current.version);
  }

  /**
   * The first epoch of a list from a file gives the list a version, so that it has precedence over all other lists from
   * files and over earlier reconfigs.
   */
  establish(version: Zxid): void {
    if (this.#current.version === 0 || this.#needsVersion) this.#take({ ...this.#current, version });
  }

  /** A learner adopts its leader's list if that is newer. */
  adopt(newLeaderText: string): void {
    const leaders = parseMembership(newLeaderText);
    if (leaders !== null && leaders.version > this.#current.version) this.#take(leaders);
  }

  #take(next: Membership): void {
    this.#proposed = null;
    this.#needsVersion = false;
    this.#current = next;
    this.#own = quorumOf(next);
    this.#text = membershipText(next);
  }

  /** The epoch is established. @returns the new note, or null if it has not changed */
  established(): string | null {
    this.#listed = this.#current;
    this.#unfinished = null;
    const changed = this.#deciding.established();
    this.#update();
    return changed ? this.#deciding.note : null;
  }

  #update(): void {
    const also = [...this.#deciding.besides(this.#own), ...(this.#proposed === null ? [] : [this.#proposed])];
    const quorum = also.length === 0 ? this.#own : { ...this.#own, also };
    if (JSON.stringify(quorum) === JSON.stringify(this.#quorum)) return;
    this.#quorum = quorum;
    this.#changed(quorum);
  }
}

/** null unless a txn has made this list. A version at the start of an epoch marks a copy of some server's file. */
function reconfigIn(text: string | null): Membership | null {
  const list = text === null ? null : parseMembership(text);
  return list !== null && counterOf(list.version as Zxid) > 0 ? list : null;
}
