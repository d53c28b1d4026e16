/**
 * The refinement check in the Zab model: every step of a server must be an action of the abstract
 * protocol in spec/proof.
 *
 * The abstract protocol's state is one more word of the model's state, and each step of a server
 * advances it through the same mapping as in the simulator. So every path within the bounds is
 * checked. As in the proof, `s` is a server, `l` a leader and `e` an epoch.
 */

import { EMPTY, Histories } from "../../../linearizability/refinement/abstract-state/histories.ts";
import {
  interpret,
  isIn,
  PHASE_NAMES,
} from "../../../linearizability/refinement/abstract-state/interpretation.ts";
import {
  type Cell,
  type Interpretation,
  State,
} from "../../../linearizability/refinement/abstract-state/state.ts";
import { declarationsIn } from "../../../linearizability/refinement/abstract-state/terms.ts";
import { Actor } from "../../../linearizability/refinement/actor.ts";
import { beginsAnew } from "../../../linearizability/refinement/begins-anew.ts";
import { ZabMapping } from "../../../linearizability/refinement/zab-mapping.ts";
import { type History, lastZxid } from "../../../spec/invariants/zab-view.ts";
import { peerStates } from "../../../spec/peer/peer.machine.ts";
import type { PeerContext } from "../../../spec/peer/setup.ts";
import type { Declaration, Sort } from "../../../spec/proof/logic.ts";
import { ZAB_ACTIONS } from "../../../spec/proof/zab.ts";
import * as zab from "../../../spec/proof/zab-state.ts";
import { isQuorum } from "../../../spec/quorum.ts";
import { NO_EPOCH, type ServerId } from "../../../spec/vocabulary.ts";
import { InternPool } from "../../model-checker/intern-pool.ts";
import { PairMemo } from "../../model-checker/local-machine.ts";
import type { ServerOutput } from "./server/outputs.ts";
import type { ServerMachine } from "./server/server-machine.ts";
import type { ServerEvent, ServerState } from "./server/server-state.ts";

/**
 * The variables that actions depend on. Keeping those that only the proof reads would multiply the
 * states.
 */
const READ_BY_GUARDS = declarationsIn(
  Object.values(ZAB_ACTIONS).flatMap(({ guards }) => Object.values(guards)),
);

/**
 * The values of the abstract protocol's variables. After a wrong step it is that step's description
 * instead, and UNPROVED on a path that has broken an assumption of the proof.
 */
type Abstract = readonly Cell[] | string;
const UNPROVED = "";

type Call = (mapping: ZabMapping) => unknown;

const VARIABLE_NUMBERS = new Map(READ_BY_GUARDS.map((variable, index) => [variable, index]));

/** Ids of servers and epochs are below this, and so are the numbers of variables. */
const ARGUMENT_LIMIT = 64;

/** Each entry of a variable as one number: its value, its variable, and up to three arguments. */
function codeOf([variable, [first = 0, second = 0, third = 0], value]: Cell): number {
  let code = Number(value) * ARGUMENT_LIMIT + VARIABLE_NUMBERS.get(variable)!;
  code = code * ARGUMENT_LIMIT + first;
  code = code * ARGUMENT_LIMIT + second;
  return code * ARGUMENT_LIMIT + third;
}

const keyOf = (state: Abstract): string =>
  typeof state === "string" ? state : Float64Array.from(state.map(codeOf)).sort().join();

/**
 * Whether a later action may still read this value. Keeping messages that nobody can act on any
 * more would multiply the states too. Dropping a message by mistake cannot hide a bug: messages
 * only enable actions, so it could only make a right step look wrong.
 */
function mayBeRead(state: State, [variable, [s = 0, e = 0, l = 0], value]: Cell): boolean {
  const get = ({ declaration }: { declaration: Declaration }, ...args: number[]) =>
    state.read(declaration, args);
  const { domain, constants } = state.interpretation;

  const mayLead = (id: number) =>
    Number(get(zab.acceptedEpoch, id)) < e ||
    (get(zab.acceptedEpoch, id) === e && get(zab.mayPromise, id));
  const isAwaited = (id: number) => Boolean(get(zab.promised, s, e, id) && mayLead(id));
  const isLed = () =>
    domain("Server").some((id) => get(zab.leading, id) && get(zab.acceptedEpoch, id) === e);
  const isInPhase = (...phases: typeof PHASE_NAMES) =>
    phases.includes(PHASE_NAMES[Number(get(zab.phase, s))]!);

  switch (variable) {
    case zab.promised.declaration:
      return isAwaited(l);
    case zab.reportedEpoch.declaration:
    case zab.reportedHistory.declaration:
      return domain("Server").some(isAwaited);
    case zab.leaderOf.declaration:
    case zab.epochInInfo.declaration:
      return isInPhase("introduced", "awaitingPlan", "awaitingTree");
    case zab.historyInAck.declaration:
      return isInPhase("awaitingPlan");
    case zab.syncEpoch.declaration:
      return !isInPhase("unconnected", "introduced");
    case zab.offered.declaration:
      return isInPhase("truncating", "installing", "catchingUp");
    case zab.position.declaration:
      return isInPhase("truncating", "installing", "catchingUp", "following");
    case zab.snapshot.declaration:
    case zab.witnesses.declaration:
    case zab.won.declaration:
      return false;
    case zab.initial.declaration:
      // The only argument of this variable is its epoch.
      return !get(zab.established, s);
    case zab.joined.declaration:
      return isLed();
    case zab.acked.declaration:
      return isLed() && !constants["prefix"]!(Number(value), Number(get(zab.committed, e)));
    default:
      return VARIABLE_NUMBERS.has(variable);
  }
}

/** Whether the value tells the guards what an emptied server has forgotten. */
function bindsEmptiedServer(state: State, [variable, [, e = 0, l = 0]]: Cell): boolean {
  if (variable === zab.promised.declaration)
    return Boolean(state.read(zab.won.declaration, [l, e]));
  return [zab.won, zab.joined, zab.acked].some(({ declaration }) => declaration === variable);
}

/** Advances the abstract state by the steps of servers. States are interned and steps memoised. */
export class AbstractSteps {
  readonly #states = new InternPool<Abstract>("abstract states", keyOf);
  readonly #servers: ServerMachine;
  readonly #histories = new Histories();
  readonly #interpretation: Interpretation;

  readonly #mayLoseDisks: boolean;

  /** By transition of a server. */
  readonly #calls: (readonly Call[])[] = [];
  readonly #next = new PairMemo();

  constructor(servers: ServerMachine) {
    const { quorum, bounds } = servers.setting;
    this.#mayLoseDisks = bounds.wipes > 0 && !bounds.repairs;
    this.#servers = servers;
    this.#interpretation = interpret({
      servers: quorum.voters,
      histories: this.#histories,
      timeoutsMs: [],
      tickTimeMs: 0,
      sessionTxns: new Map(),
      isReconfig: () => false,
      isQuorumOf: (_, set) => isQuorum(quorum, (id) => isIn(id, set)),
      domains: { Epoch: Array.from({ length: bounds.epochs + 1 }, (_, epoch) => epoch) },
    });
  }

  /**
   * Returns the id of the abstract state in which servers have just started in the states `locals`.
   * If they have txns, all of them have acknowledged the same ones.
   */
  start(locals: Iterable<number>): number {
    const state = new State(this.#interpretation);
    const ignore = () => {};

    for (const local of locals) {
      const server = this.#servers.machine.snapshots.get(local);
      const durable = this.#durableOf(server);
      if (durable.history === EMPTY) continue;

      const actor = new Actor(server.self, state, { taken: ignore, wrong: ignore });
      const mapping = new ZabMapping(actor, this.#histories, ignore);
      mapping.assumeDisk(durable);
      mapping.assumeCommitted(durable.history);
      actor.assume(zab.joined, [server.self, durable.currentEpoch], true);
      actor.assume(zab.acked, [server.self, durable.currentEpoch], durable.history);
    }

    return this.#states.intern(this.#cellsOf(state));
  }

  /** The first wrong step on the way to this state; null if there is none. */
  failure(id: number): string | null {
    const state = this.#states.get(id);
    return typeof state === "string" && state !== UNPROVED ? state : null;
  }

  /** Returns the id of the abstract state after a server in the state `local` handles an event. */
  step(id: number, local: number, eventId: number): number {
    const { machine } = this.#servers;
    const transition = machine.step(local, eventId);
    const known = this.#calls[transition]?.length === 0 ? id : this.#next.get(id, transition);
    if (known !== -1) return known;

    // The first wrong step is kept, whatever happens afterwards.
    const cells = this.#states.get(id);
    if (typeof cells === "string") return id;

    // What a server's step means for the abstract protocol does not depend on the abstract state,
    // so it is derived once.
    const before = machine.snapshots.get(local);
    const event = machine.events.get(eventId);
    const after = machine.snapshots.get(machine.next(transition));
    this.#calls[transition] ??= [
      ...this.#callsOf(before, event, after, machine.outputs(transition)),
    ];

    const state = new State(this.#interpretation, cells);
    let failure: string | null = null;
    const wrong = (_: string, reason: string): void => {
      failure ??=
        `s${before.self}, peer: ${this.#pathOf(before)} ` +
        `--${"packet" in event ? event.packet.type : event.type}--> ` +
        `${this.#pathOf(after)}: ${reason}`;
    };
    const mapping = new ZabMapping(
      new Actor(before.self, state, { taken: () => {}, wrong }),
      this.#histories,
      () => {
        failure ??= UNPROVED;
      },
    );
    for (const call of this.#calls[transition]) call(mapping);

    return this.#next.set(id, transition, this.#states.intern(failure ?? this.#cellsOf(state)));
  }

  /** The part of the state that can still matter. */
  #cellsOf(state: State): Cell[] {
    return state.cells.filter(
      (cell) => mayBeRead(state, cell) || (this.#mayLoseDisks && bindsEmptiedServer(state, cell)),
    );
  }

  /** The state after the servers were renamed. */
  renamed(id: number, to: (id: ServerId) => ServerId): number {
    const cells = this.#states.get(id);
    if (typeof cells === "string") return id;

    const rename = (sort: Sort, value: number): number =>
      sort === "Server" ? to(value as ServerId) : value;
    return this.#states.intern(
      cells.map(([variable, args, value]) => [
        variable,
        args.map((arg, at) => rename(variable.params[at]!.sort, arg)),
        variable.sort === "Server" ? rename("Server", Number(value)) : value,
      ]),
    );
  }

  /** Translates what a server's step has changed and sent into calls of the mapping. */
  *#callsOf(
    before: ServerState,
    event: ServerEvent,
    after: ServerState,
    outputs: readonly ServerOutput[],
  ): Generator<Call> {
    const from = this.#pathOf(before);
    const to = this.#pathOf(after);
    const e = (after.peer.context as PeerContext).newEpoch;
    const tree = this.#numberOf(after.tree);

    if (event.type === "DAMAGE") yield (mapping) => mapping.isDamaged();
    if (event.type === "WIPE") yield (mapping) => mapping.losesDisk();

    // The elections of this model are an oracle, which does not say who has named the leader.
    if (before.disk.damaged || before.disk.currentEpoch === NO_EPOCH) {
      yield (mapping) => mapping.assumeWitnesses();
    }
    if (before.disk.damaged && !after.disk.damaged) yield (mapping) => mapping.revokesVote();

    const durable = this.#durableOf(after);
    const cause =
      String(after.disk.snapshots) !== String(before.disk.snapshots) ? "snapshot" : "other";
    if (JSON.stringify(durable) !== JSON.stringify(this.#durableOf(before))) {
      yield (mapping) => mapping.diskChanged(durable, cause);
    }

    if (peerStates.hasTag(to, "epochAccepted") && !peerStates.hasTag(from, "epochAccepted")) {
      const counted = [
        ...(before.peer.context as PeerContext).epochAcked,
        ...("from" in event ? [event.from] : []),
      ];
      const isAnew = beginsAnew(after.peer.context as PeerContext, counted, tree);
      yield (mapping) => mapping.leads(e, counted, tree, { beginsAnew: isAnew });
    }

    for (const output of outputs) yield* this.#callsOfOutput(e, output);

    if (
      peerStates.hasTag(to, "established") &&
      (from !== to || after.tree.length !== before.tree.length)
    ) {
      yield (mapping) => mapping.shows(e, tree);
    }
  }

  *#callsOfOutput(e: number, output: ServerOutput): Generator<Call> {
    switch (output.type) {
      case "looks":
      case "dies":
        // In this model, no write of an earlier role or process is under way any more.
        yield (mapping) => mapping.assumeUnconnected();
        return yield (mapping) => mapping.looks();
      case "established":
        return yield (mapping) => mapping.establishes(e);
      case "broadcast":
        return yield (mapping) =>
          mapping.proposes(e, mapping.newProposal(e, output.txn[0], () => output.txn[1]) ?? EMPTY);
      case "committed":
        return yield (mapping) => mapping.commits(e, this.#numberOf(output.history));
      case "up": {
        const { packet, leader } = output;
        if (packet.type === "FOLLOWERINFO") {
          yield (mapping) => mapping.sendsInfo(leader, packet.acceptedEpoch);
        }
        if (packet.type === "ACKEPOCH") {
          yield (mapping) => mapping.sendsAckEpoch(leader, e, packet.currentEpoch, packet.lastZxid);
        }
        if (packet.type === "ACK") yield (mapping) => mapping.sendsAck(e, packet.zxid);
        return;
      }
      case "down": {
        const { packet, learner } = output;
        // A whole history is sent within one step, so a DIFF ends where it says.
        if (packet.type === "DIFF" || packet.type === "TRUNC" || packet.type === "SNAP") {
          const { type, zxid } = packet;
          yield (mapping) => mapping.sendsPlan(type, e, learner, mapping.historyAt(zxid));
        }
      }
    }
  }

  /** The newest snapshot, and all txns after it. */
  #durableOf({ disk }: ServerState) {
    const snapshot = disk.snapshots.toSorted((a, b) => lastZxid(a) - lastZxid(b)).at(-1) ?? [];
    const history = this.#numberOf([
      ...snapshot,
      ...disk.log.filter(([zxid]) => zxid > lastZxid(snapshot)),
    ]);
    return {
      acceptedEpoch: disk.acceptedEpoch,
      currentEpoch: disk.currentEpoch,
      history,
    };
  }

  #numberOf(history: History): number {
    return history.reduce(
      (before, [zxid, value]) => this.#histories.extend(before, zxid, value),
      EMPTY,
    );
  }

  #pathOf({ peer }: ServerState): string {
    const chart = this.#servers.setting.charts.peer;
    return chart.path(chart.parts.snapshots.intern(peer));
  }
}
