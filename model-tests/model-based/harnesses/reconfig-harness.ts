/**
 * The test harness (see ../replay.ts) for the reconfig chart in a real LiveReconfiguration
 * with its EnsembleMembership. The harness plays the rest of server 1: its inputs are the calls
 * that the server's roles and its tree would make.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { ReconfigEvent } from "../../../spec/ensemble/reconfig.machine.ts";
import type { QuorumConfig } from "../../../spec/quorum.ts";
import { type Epoch, type LearnerKind, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../src/common/charts/chart-runners.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { errorName } from "../../../src/common/protocol/error-codes.ts";
import { membershipText, parseMembership } from "../../../src/server/config/ensemble/membership.ts";
import { EnsembleMembership } from "../../../src/server/replication/membership/ensemble-membership.ts";
import {
  LiveReconfiguration,
  type ReconfigurablePeer,
} from "../../../src/server/replication/membership/live-reconfiguration.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

export const RECONFIG_INPUT = { self: 1 as ServerId };

const EPOCH = 1 as Epoch;
const ROLES = ["leader", "follower", "observer"];
/** A proposed configuration with server 1, and one without it. */
const NEXT = [{ next: { voters: [1, 2, 3] } }, { next: { voters: [2, 3] } }];
/** Each role of the server, with each way in which the new configuration can list it. */
const PLACES = ROLES.flatMap((role) =>
  ["participant", "observer", null].map((listed) => ({ role, listed })),
);

const PAYLOADS: Readonly<Record<string, readonly object[]>> = {
  PROPOSED: NEXT,
  LOADED: [{ next: null }, ...NEXT],
  ROLE_ENDED: [{ next: null }, ...NEXT],
  APPLIED: PLACES,
  ESTABLISHED: PLACES,
};

/** The events to try in a state. */
export const reconfigAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) =>
    (PAYLOADS[type] ?? [{}]).map((payload) => ({ type, ...payload })),
  );

const nothing = (): void => {};

export class ReconfigHarness extends RecordingHarness {
  readonly timers = "reconfig";
  readonly #membership: EnsembleMembership;
  readonly #live: LiveReconfiguration;
  #uncommittedConfiguration: string | null = null;
  #role: ReconfigurablePeer["role"] = "follower";
  #counter = 0;
  /** The last MEMBERSHIP_CHANGED that the peer chart got. */
  #lastChange: { readonly quorum: QuorumConfig; readonly kind?: LearnerKind } = {
    quorum: { voters: [] },
  };

  constructor() {
    super();
    const out = (text: string): void => void this.outputs.push(`out ${text}`);

    const harness = this;
    const peer: ReconfigurablePeer = {
      get role() {
        return harness.#role;
      },
      newEpoch: EPOCH,
      currentEpoch: EPOCH,
      isSynchronizing: false,
      hasUncommittedTxns: false,
      isFollowedBy: () => true,
      changeMembership: (quorum, kind) => {
        this.#lastChange = { quorum, kind };
      },
      stepDown: (successor) => out(`LEADERSHIP_TRANSFERRED to ${successor}`),
      leaveLeader: () => out(`leave as ${this.#lastChange.kind}`),
    };

    this.#membership = new EnsembleMembership(
      parseMembership(this.#configuration("participant"))!,
      (quorum) => this.#live.changeQuorum(quorum),
      () => this.#live.next,
    );
    this.#live = new LiveReconfiguration({
      config: {
        serverId: RECONFIG_INPUT.self,
        peerType: "participant",
        standalone: false,
        standaloneEnabled: false,
        reconfigEnabled: true,
        multiAddressEnabled: false,
        extendedTypesEnabled: false,
        file: null,
        dataDir: "",
        dataLogDir: "",
      },
      storage: { writeEpochMetadata: nothing },
      database: { configText: null, setConfigText: nothing },
      environment: { wallMs: () => 0 },
      logger: nothing,
      membership: this.#membership,
      membershipChanged: nothing,
      ports: { update: nothing },
      peer: () => peer,
      uncommittedConfiguration: () => this.#uncommittedConfiguration,
      quorumChanged: nothing,
      charts: new ChartRunners({
        timers: new Timers((id, delayMs) => this.outputs.push(`timer ${id} ${delayMs ?? "off"}`)),
        unexpected: (_, state, event) => out(`unexpected ${event} in ${state}`),
        stepped: (_, from, event, to) => from !== "" && this.steps.push({ event, to }),
      }),
    });
    this.#live.start();
  }

  provoke(event: EventObject, _chart: Reference): Obstacle {
    if (event.type.startsWith("xstate.after.")) {
      this.#live.chart.fire(`reconfig:${event.type}`);
      return this.steps.length === 0 ? "the timer has fired already" : null;
    }

    this.#provoke(event as ReconfigEvent);

    // In every state, the peer chart must know the joint quorum if and only if the reconfig chart
    // has one.
    const known = JSON.stringify(this.#lastChange.quorum.also?.at(-1) ?? null);
    const wanted = JSON.stringify(this.#live.next ?? null);
    if (known !== wanted) {
      this.outputs.push(`out the peer chart also needs ${known}, not ${wanted}`);
    }
    return null;
  }

  #provoke(event: ReconfigEvent): void {
    const live = this.#live;
    const textOf = ({ voters }: QuorumConfig) =>
      this.#configuration(voters.length === 3 ? "participant" : null);

    switch (event.type) {
      case "WRITE":
        this.outputs.push(`out admitted ${live.admitsWrite()}`);
        return;

      case "RECONFIG": {
        const ask = {
          joiningServers: null,
          leavingServers: "4",
          newMembers: null,
          curConfigId: -1,
        };
        const answer = live.reconfigure(ask, this.#nextZxid(), true);
        this.outputs.push(`out ${typeof answer === "string" ? "accepted" : errorName(answer)}`);
        return;
      }

      case "PROPOSED":
        live.proposed(textOf(event.next));
        return;

      case "LOADED":
      case "ROLE_ENDED":
        this.#uncommittedConfiguration = event.next && textOf(event.next);
        if (event.type === "LOADED") {
          live.forRoles.recovered(null);
        } else {
          live.forRoles.roleEnded();
        }
        return;

      case "APPLIED":
        this.#role = event.role;
        live.applied(this.#configuration(event.listed));
        return;

      case "ESTABLISHED":
        this.#role = event.role;
        live.forRoles.follows(this.#configuration(event.listed));
        live.forRoles.established(EPOCH);
    }
  }

  #nextZxid() {
    this.#counter++;
    return makeZxid(EPOCH, this.#counter);
  }

  /** A newer configuration, in which the servers 2 and 3 vote. */
  #configuration(listed: LearnerKind | null): string {
    const own = listed === null ? "" : `server.1=s1:1:2:${listed}\n`;
    const members = parseMembership(`${own}server.2=s2:1:2\nserver.3=s3:1:2`)!;
    return membershipText({ ...members, version: this.#nextZxid() });
  }

  expected({ type }: ChartEffect): readonly string[] {
    if (type === "quorum.update") return [];
    return [
      type === "leader.stepDown"
        ? "out LEADERSHIP_TRANSFERRED to 3"
        : `out leave as ${this.#live.kind}`,
    ];
  }

  expectedHot(handler: string): readonly string[] {
    const outputs: Readonly<Record<string, string>> = {
      "write.admit": "admitted true",
      "write.drop": "admitted false",
      "reconfig.check": "accepted",
      "reconfig.refuse": "RECONFIGINPROGRESS",
    };
    return [`out ${outputs[handler]}`];
  }
}
