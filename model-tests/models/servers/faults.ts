/**
 * The steps of the `servers` searches: what can go wrong with whole servers on the simulated host,
 * and what an operator can order. Each function describes a fault, which a run injects at some
 * point and heals `forMs` later.
 */
import type { ServerId } from "../../../spec/vocabulary.ts";
import type { SimEnsemble } from "../../../src/testing/host/sim-ensemble.ts";

/**
 * The part of a run on which a fault acts. Hosts are the servers `s1` to `s4` and the clients `A`
 * to `C`.
 */
export interface FaultTarget {
  readonly ensemble: SimEnsemble;
  readonly hosts: readonly string[];
  start(id: number): void;
  /** No disk operation that begins from now on completes before this time has passed. */
  stallDisk(id: number, forMs: number): void;
  /** The server to which this client is connected; "" if there is none. */
  serverOf(client: string): string;
  delayConnection(client: string, which: "current" | "next", byMs: number): void;
}

const QUORUM_PORT = 2888;
const ELECTION_PORT = 3888;

export const FAULT_KINDS = [
  "Crash",
  "Freeze",
  "Reset",
  "Stall",
  "Partition",
  "GiveUp",
  "Transfer",
  "Stop",
] as const;

export interface Fault {
  readonly kind: (typeof FAULT_KINDS)[number];
  readonly detail: string;
  readonly forMs: number;
  /** Whether it is a mere delay, which must not cost any request its answer. */
  readonly isHarmless?: boolean;
  /** Whether it may make this client wait in vain for this server. Default: no. */
  silences?(client: string, server: string): boolean;
  inject(target: FaultTarget): void;
  /** Called after `forMs`. */
  heal?(target: FaultTarget): void;
}

function restart(id: number) {
  return (target: FaultTarget): void => {
    if (!target.ensemble.server(id).running) target.start(id);
  };
}

/** The machine loses its power, and with it what it has not synced. */
export const crash = (id: number, forMs: number): Fault => ({
  kind: "Crash",
  detail: `s${id}, back after ${forMs} ms`,
  forMs,
  silences: (_, server) => server === `s${id}`,
  inject: ({ ensemble }) => ensemble.server(id).crash({ losesPower: true }),
  heal: restart(id),
});

/** The process does nothing, while its sockets and timers collect what it will find afterwards. */
export const freeze = (id: number, forMs: number): Fault => ({
  kind: "Freeze",
  detail: `s${id} for ${forMs} ms`,
  forMs,
  silences: (_, server) => server === `s${id}`,
  inject: ({ ensemble }) => ensemble.server(id).pause(),
  heal: ({ ensemble }) => ensemble.server(id).resume(),
});

export const reset = (a: string, b: string): Fault => ({
  kind: "Reset",
  detail: `the connections between ${a} and ${b}`,
  forMs: 0,
  inject: ({ ensemble }) => ensemble.network.reset(a, b),
});

export const stallLink = (from: string, to: string, forMs: number): Fault => ({
  kind: "Stall",
  detail: `what ${from} sends to ${to}, for ${forMs} ms`,
  forMs,
  silences: (...ends) => ends.includes(from) && ends.includes(to),
  inject: ({ ensemble }) => ensemble.network.stall(from, to, forMs),
});

/** Holds up the requests and acks that a learner sends to its leader. Heartbeats and votes pass. */
export const stallQuorumLink = (learner: string, leader: string, forMs: number): Fault => ({
  kind: "Stall",
  detail: `what ${learner} sends to the quorum port of ${leader}, for ${forMs} ms`,
  forMs,
  silences: (...ends) => ends.includes(learner) && ends.includes(leader),
  inject({ ensemble: { network, clock } }) {
    clock.after(forMs, network.path(learner, leader, QUORUM_PORT).forth.disturb({ hold: true }));
  },
});

/** Holds up the heartbeats and votes between two servers. The link for txns works. */
export const stallElectionLink = (a: string, b: string, forMs: number): Fault => ({
  kind: "Stall",
  detail: `the election connection between ${a} and ${b}, for ${forMs} ms`,
  forMs,
  inject({ ensemble: { network, clock } }) {
    const paths = [network.path(a, b, ELECTION_PORT), network.path(b, a, ELECTION_PORT)];
    for (const wire of paths.flatMap(({ forth, back }) => [forth, back])) {
      clock.after(forMs, wire.disturb({ hold: true }));
    }
  },
});

/**
 * Delays what a client sends on one connection. The client may have given that connection up by the
 * time the bytes arrive, and its server never learns of that.
 */
export const lateConnection = (client: string, which: "current" | "next", byMs: number): Fault => ({
  kind: "Stall",
  detail: `what ${client} sends on its ${which} connection, by ${byMs} ms; its end is lost`,
  forMs: byMs + 100,
  silences: (waiting) => waiting === client,
  inject: (target) => target.delayConnection(client, which, byMs),
});

export const stallDisk = (id: number, forMs: number): Fault => ({
  kind: "Stall",
  detail: `the disk of s${id} for ${forMs} ms`,
  forMs,
  isHarmless: forMs < 500,
  // A write may wait for this disk, wherever its client is.
  silences: () => forMs >= 500,
  inject: (target) => target.stallDisk(id, forMs),
});

/**
 * Packets between these hosts and all others vanish: in both directions, or only those that they
 * send. With "noticed", the others see their connections end, and only these hosts are unaware.
 */
export const partition = (
  hosts: readonly string[],
  forMs: number,
  how?: "outgoing" | "noticed",
): Fault => {
  const pairs = (target: FaultTarget) =>
    hosts.flatMap((a) =>
      target.hosts.filter((b) => !hosts.includes(b)).map((b) => [a, b] as const),
    );
  const remark = {
    outgoing: ", only for what it sends",
    noticed: ", which only the others notice",
  };

  return {
    kind: "Partition",
    detail:
      `${hosts.join(" and ")} from the others for ${forMs} ms` +
      (how === undefined ? "" : remark[how]),
    forMs,
    // A server that is cut off in the middle of a write may be too late to send the writer away
    // (SentAwayInTime).
    silences: (client, server) =>
      hosts.includes(client) !== hosts.includes(server) ||
      (how !== "noticed" && hosts.some((host) => host.startsWith("s"))),
    inject(target) {
      const { network } = target.ensemble;
      for (const [a, b] of pairs(target)) {
        network.cut(a, b);
        if (how !== "outgoing") network.cut(b, a);
        if (how === "noticed") network.abandon(b, a);
      }
    },
    heal(target) {
      for (const [a, b] of pairs(target)) target.ensemble.network.join(a, b);
    },
  };
};

/** The client leaves for the next server, and its current server learns nothing of it. */
export const giveUp = (client: string): Fault => ({
  kind: "GiveUp",
  detail: `${client} its connection`,
  forMs: 0,
  inject: (target) => target.ensemble.network.abandon(client, target.serverOf(client)),
});

export const transfer = (successor: number): Fault => ({
  kind: "Transfer",
  detail: `the leadership to s${successor}`,
  forMs: 0,
  inject: ({ ensemble }) =>
    ensemble.leader()?.input({ type: "TRANSFER_ORDERED", successor: successor as ServerId }),
});

/** A graceful shutdown takes up to 2.5 s. */
export const stop = (id: number): Fault => ({
  kind: "Stop",
  detail: `s${id}, back after 2600 ms`,
  forMs: 2600,
  inject: ({ ensemble }) => ensemble.server(id).input({ type: "STOP" }),
  heal: restart(id),
});
