/**
 * The test harness (see ../replay.ts) for the learner-handler chart in a real LeaderRole.
 * The harness plays one learner and the leader's peer chart: its inputs are the learner's packets,
 * and the outputs that it compares are the packets to the learner and the events for the peer
 * chart.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import { stubPeerChart, TestRoleServices } from "../../../harness/in-memory/role-services.ts";
import type {
  LearnerHandlerContext,
  LearnerHandlerEvent,
} from "../../../spec/ensemble/learner-handler.machine.ts";
import type { PeerStateName } from "../../../spec/peer/peer.machine.ts";
import type { PeerEvent } from "../../../spec/peer/setup.ts";
import { type Epoch, makeZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { ChartRunners } from "../../../src/common/charts/chart-runners.ts";
import type { Effects } from "../../../src/common/io/inputs-and-effects.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { PacketType, packetName } from "../../../src/common/protocol/quorum/quorum-packet.ts";
import { LearnerInfo } from "../../../src/common/protocol/records.ts";
import { LeaderRole } from "../../../src/server/replication/leader/leader-role.ts";
import type { LeaderClients } from "../../../src/server/replication/leader/leader-services.ts";
import type { PeerChart } from "../../../src/server/replication/services/peer-chart.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";
import { PacketReader, packet } from "./isolated-server.ts";

/** How far the leader has come when the learner connects. */
export interface HandlerVariant {
  readonly epochAnnounced: Epoch | null;
  readonly synchronizing: boolean;
  readonly serving: boolean;
}

export const HANDLER_INIT_LIMIT_MS = 20_000;
const SYNC_LIMIT_MS = 10_000;
const EPOCH = 3 as Epoch;
const SOCKET = 1;
/** The last zxid of the leader's history. */
const LAST = makeZxid(2, 5);
const NAME = `learner.${SOCKET}`;
const CONFIG = "server.1=s1:2888:3888\nversion=0";

/** The events to try in a state. */
export function handlerAlphabet(snapshot: AnyMachineSnapshot): readonly EventObject[] {
  const { epoch } = snapshot.context as LearnerHandlerContext;
  return listedIn(snapshot).flatMap((type): EventObject[] => {
    switch (type) {
      case "FOLLOWERINFO":
        return [0, 2].map((acceptedEpoch) => ({ type, sid: 2, acceptedEpoch }) as EventObject);
      case "OBSERVERINFO":
        return [{ type, sid: 4, acceptedEpoch: 1 } as EventObject];
      case "ACKEPOCH":
        return [LAST, LAST + 1, NO_ZXID].map(
          (lastZxid) => ({ type, currentEpoch: 2, lastZxid }) as EventObject,
        );
      case "ACK":
        return [makeZxid(epoch ?? 0, 0), makeZxid(epoch ?? 0, 7), LAST].map(
          (zxid) => ({ type, zxid }) as EventObject,
        );
      case "BAD_PACKET":
        return [
          {
            type,
            reason:
              "it sent a packet of the type DIFF, " + "which a follower or observer must not send",
          } as EventObject,
        ];
      case "EPOCH_ANNOUNCED":
        return [{ type, epoch: EPOCH } as EventObject];
      case "LINK_CLOSED":
        return [{ type, reason: "reset" } as EventObject];
      default:
        return [{ type }];
    }
  });
}

export class LearnerHandlerHarness extends RecordingHarness {
  readonly timers = NAME;
  readonly #test: TestRoleServices;
  readonly #role: LeaderRole;
  readonly #armed = new Set<string>();
  readonly #reader = new PacketReader();
  /** Whether a raw tree was sent, after which the link is not decoded. */
  #raw = false;

  constructor(variant: HandlerVariant) {
    super();

    const test = new TestRoleServices({
      configText: CONFIG,
      limits: {
        tickTimeMs: 2000,
        initLimitMs: HANDLER_INIT_LIMIT_MS,
        syncLimitMs: SYNC_LIMIT_MS,
        maxPacketBytes: 2 ** 20,
        learnerMemoryBytes: 2 ** 29,
        readOnlyAfterMs: null,
      },
      links: { ...NO_LINKS, close: ({ socket }) => void this.outputs.push(`destroy ${socket}`) },
      clients: NO_CLIENTS,
      charts: new ChartRunners({
        timers: new Timers((id, delayMs) => {
          if (delayMs === null) {
            this.#armed.delete(id);
          } else {
            this.#armed.add(id);
          }
          if (!id.endsWith(":history")) this.outputs.push(`timer ${id} ${delayMs ?? "off"}`);
        }),
        unexpected: (_chart, state, event) =>
          void this.outputs.push(`unexpected ${event} in ${state}`),
        stepped: (chart, _from, event, to) => {
          if (chart === NAME && event.type !== "xstate.init") {
            this.steps.push({ event: event as EventObject, to });
          }
        },
      }),
    });

    this.#test = test;
    test.database.lastProcessedZxid = LAST;

    this.#role = new LeaderRole(test.services, this.#peerChart(peerStateOf(variant)));
    if (variant.serving) this.#role.open(EPOCH);
    this.#role.accepted(test.link(SOCKET), "learner:1234");
  }

  /** Replaces the peer chart: records its inputs, and has no hot events. */
  #peerChart(state: PeerStateName): PeerChart {
    const asked = (_: object, type: string): undefined => void this.outputs.push(`asked ${type}`);
    const record = (event: object): void => {
      const { type, ...payload } = event as PeerEvent;
      this.outputs.push(`peer ${type} ${JSON.stringify(payload)}`);
    };
    const chart = stubPeerChart(state, record, new Proxy({}, { get: asked }));
    return Object.assign(chart, { context: { acceptedEpoch: EPOCH, newEpoch: EPOCH } });
  }

  /** A short history is sent in the same step. */
  override mayFollow({ type }: EventObject): boolean {
    return type === "HISTORY_SENT";
  }

  environmentKey(): string {
    return this.#raw ? "tree" : "";
  }

  provoke(event: EventObject, _chart: Reference): Obstacle {
    const reason = this.#provoke(event as LearnerHandlerEvent);

    const effects: Effects = [];
    this.#role.flush(effects);
    for (const effect of effects) {
      if (effect.type !== "socket.write" || this.#raw) continue;
      for (const { type, zxid, data } of this.#reader.read(effect.bytes)) {
        this.outputs.push(`packet ${packetName(type)} ${zxid} ${data?.toString("hex") ?? ""}`);
        if (type === PacketType.SNAP) this.#raw = true;
      }
    }
    return reason;
  }

  #provoke(event: LearnerHandlerEvent): Obstacle {
    const role = this.#role;
    if ((event.type as string).startsWith("xstate.after")) {
      if (!this.#armed.delete(`${NAME}:${event.type}`)) return "that timer does not run";
      this.#test.services.charts.timers.fire(`${NAME}:${event.type}`);
      return null;
    }

    switch (event.type) {
      case "FOLLOWERINFO":
      case "OBSERVERINFO": {
        const info = new JuteWriter(32);
        LearnerInfo.write(info, {
          serverid: event.sid,
          protocolVersion: 0x10000,
          configVersion: 0,
        });
        role
          .handler(SOCKET)
          ?.data(packet(PacketType[event.type], makeZxid(event.acceptedEpoch, 0), info.take()));
        return null;
      }

      case "ACKEPOCH": {
        const data = Buffer.alloc(4);
        data.writeInt32BE(event.currentEpoch);
        role.handler(SOCKET)?.data(packet(PacketType.ACKEPOCH, event.lastZxid, data));
        return null;
      }

      case "ACK":
        role.handler(SOCKET)?.data(packet(PacketType.ACK, event.zxid));
        return null;

      case "REQUEST":
      case "PING":
      case "REVALIDATE":
        role.handler(SOCKET)?.data(packet(PacketType[event.type], -1, Buffer.alloc(20)));
        return null;

      case "BAD_PACKET":
        role.handler(SOCKET)?.data(packet(PacketType.DIFF, 0));
        return null;

      case "EPOCH_ANNOUNCED":
        role.announceEpoch(event.epoch);
        return null;

      case "SYNCHRONIZE":
        role.synchronize();
        return null;

      case "SERVING":
        // A leader opens once, but the chart takes this event at any time.
        if (role.primary === null) {
          role.open(EPOCH);
        } else {
          role.handler(SOCKET)?.chart.send(event);
        }
        return null;

      case "HISTORY_SENT": {
        const id = `${NAME}:history`;
        while (this.#armed.delete(id)) this.#test.services.charts.timers.fire(id);
        return this.steps.length > 0
          ? null
          : "the history was already sent in the step that chose how to synchronize";
      }

      case "LEARNER_SILENT":
        this.#test.nowMs += HANDLER_INIT_LIMIT_MS + 1;
        role.tick({ isFullTick: false });
        return null;

      case "LINK_CLOSED":
        role.handler(SOCKET)?.closed(event.reason);
        return null;
    }
  }

  expected(effect: ChartEffect, chart: Reference): readonly string[] {
    const { sid, kind } = chart.context as unknown as LearnerHandlerContext;
    const about = { from: sid ?? -1, voter: kind === "participant" && sid !== null };

    switch (effect.type) {
      case "leader.tellAcceptedEpoch": {
        // The learner names no standing, like Apache's.
        const { acceptedEpoch } = effect;
        const standing = acceptedEpoch === 0 ? "empty" : "member";
        return [peerOutput("LEARNER_JOINED", { ...about, acceptedEpoch, standing })];
      }
      case "leader.tellPromise":
        return [
          peerOutput("EPOCH_ACKED", {
            ...about,
            currentEpoch: effect["currentEpoch"],
            lastZxid: effect["lastZxid"],
          }),
        ];
      case "leader.tellHistoryStored":
        return [peerOutput("NEWLEADER_ACKED", about)];
      case "leader.tellUpToDate":
        return ["asked LEARNER_CAUGHT_UP"];
      case "leader.tellLinkClosed":
        return [peerOutput("LEARNER_LEFT", { from: about.from })];
      case "history.send":
        return [this.#plan(effect["learnerZxid"] as Zxid)];
      case "packet.send":
        return this.#sent(effect);
      case "link.close":
        return [`destroy ${SOCKET}`];
      default:
        return [];
    }
  }

  /**
   * The expected plan if the leader has no txns in memory: the same history, a longer one, or an
   * unknown one.
   */
  #plan(learnerZxid: Zxid): string {
    if (learnerZxid === LAST) return `packet DIFF ${LAST} `;
    return learnerZxid > LAST ? `packet TRUNC ${LAST} ` : `packet SNAP ${LAST} `;
  }

  #sent(effect: ChartEffect): string[] {
    if (this.#raw) return [];
    const zxid = effect["packet"] === "UPTODATE" ? -1 : makeZxid(effect["epoch"] as number, 0);
    const data = {
      LEADERINFO: `00010000${Buffer.from("\n#version=2").toString("hex")}`,
      NEWLEADER: Buffer.from(CONFIG).toString("hex"),
      UPTODATE: "01",
    };
    return [`packet ${effect["packet"]} ${zxid} ${data[effect["packet"] as keyof typeof data]}`];
  }

  expectedHot(_handler: string, { type }: EventObject): readonly string[] {
    const asked: Readonly<Record<string, string>> = {
      PING: "LEARNER_PING",
      REVALIDATE: "LEARNER_REVALIDATE",
    };
    return [`asked ${asked[type] ?? type}`];
  }
}

function peerStateOf({ epochAnnounced, synchronizing, serving }: HandlerVariant): PeerStateName {
  if (serving) return "leading.broadcast";
  if (epochAnnounced === null) return "leading.discovery";
  return synchronizing ? "leading.synchronization" : "leading.discovery.awaitingEpochAcks";
}

const nothing = (): void => {};
const NO_LINKS = { connect: () => null, listen: nothing, unlisten: nothing };
/** Serving clients is covered by other tests. */
const PRIMARY = {
  readIndex: { pinged: nothing, progress: nothing },
  authority: { closeLostSessions: nothing },
  tick: nothing,
};
const NO_CLIENTS = {
  open: nothing,
  close: nothing,
  primary: () => PRIMARY,
} as unknown as LeaderClients;

/** The output for an event that the peer chart gets. */
const peerOutput = (type: string, payload: object): string =>
  `peer ${type} ${JSON.stringify(payload)}`;
