/**
 * A testbed is an ensemble as workloads (what clients do) and nemeses (injected faults) see it: its
 * servers, network, disks and time. They use only these interfaces, so they run unchanged on all
 * three testbeds:
 *
 * - `Cluster` starts real processes, with TCP proxies between them.
 * - `GivenEnsemble` attaches to servers that somebody else has started.
 * - `SimulatedCluster` runs production's code on a simulated host, in virtual time.
 */
import { setTimeout as wait } from "node:timers/promises";
import type { ClientRuntime } from "../../src/client/io.ts";
import type { Wire } from "../../src/testing/host/wire.ts";
import type { Random } from "../../src/testing/random.ts";

/** Real or virtual time. */
export interface Time {
  /** A monotonic clock. */
  nowMs(): number;

  /** The time since 1970. */
  wallMs(): number;

  /** Ends early, without an error, when the signal is aborted. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

export const REAL_TIME: Time = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  sleep: (ms, signal) => wait(ms, undefined, signal && { signal }).catch(() => {}),
};

/** Ends a fault. It may return a promise. */
export type Heal = () => unknown;

/** One server. */
export interface Machine {
  readonly id: number;
  readonly running: boolean;

  /** Running and not paused. */
  readonly healthy: boolean;

  /** Stopped by a nemesis that will restart it; nothing else may do so. */
  heldDown: boolean;

  /** Why the server may exit by itself now; null if that would be unexpected. */
  mayExitBecause: string | null;

  start(): void;

  /** SIGKILL. */
  kill(): Promise<void>;

  /** SIGTERM, and SIGKILL if the server does not end. */
  stop(): Promise<unknown>;

  /** SIGSTOP and SIGCONT. */
  pause(): void;
  resume(): void;
}

/** The two ports on which servers talk to each other. */
export const PEER_PORTS = ["quorum", "election"] as const;
export type PeerPort = (typeof PEER_PORTS)[number];
export type LinkKind = PeerPort | "client";

/** The way to one port of the server `to`, from the server `from`, or from clients if that is 0. */
export interface Route {
  readonly from: number;
  readonly to: number;
  readonly kind: LinkKind;

  /** What a client is given to use it. */
  readonly address: string;

  /** The direction towards the server, and the other one. */
  readonly forth: Wire;
  readonly back: Wire;

  /** Number of open connections. */
  readonly connections: number;

  /** Resets every connection. */
  reset(): unknown;

  /**
   * Acts like a firewall that has lost its state: the open connections carry nothing more and
   * nobody is told, while new ones work. The returned function resets the old connections.
   */
  forget(): Heal;
}

/**
 * Routes from one group of clients to every server, so that this group can be isolated or moved
 * separately.
 */
export interface ClientRoutes {
  readonly links: readonly Route[];

  /** As a connect string. */
  readonly addresses: string;

  close(): Promise<void>;
}

/** The network of a testbed. */
export interface Routes {
  /** The routes between servers. */
  readonly peerLinks: readonly Route[];

  /** The routes of all groups of clients. */
  readonly clientLinks: readonly Route[];

  /** Opens the routes for a new group of clients. */
  openClientLinks(): Promise<ClientRoutes>;

  /** Id of the server behind an address that a client was given; 0 if there is none. */
  serverOf(address: string): number;
}

/** The logs, snapshots and epoch files of a stopped server. */
export interface DataFiles {
  names(): string[];
  read(name: string): Buffer;
  write(name: string, bytes: Buffer): void;
  remove(name: string): void;

  /** Keeps a copy of these files, which the checker reads as a separate log. */
  keep(names: readonly string[]): void;
}

/** The faults of disks. */
export interface Disks {
  /** Every write and sync of the running server takes `delayMs` longer. */
  slow(server: Machine, delayMs: number): Promise<Heal>;

  /** Writes and syncs of the running server fail with EIO. */
  fail(server: Machine): Promise<Heal>;

  /** The servers whose disks can be filled. */
  readonly small: readonly Machine[];
  fill(server: Machine): Heal;

  /**
   * Kills the server, and undoes a random part of what it has not synced. Returns a sentence about
   * the loss, if known.
   */
  cutPower(server: Machine, random: Random): Promise<string | null>;
  files(server: Machine): DataFiles;
}

/** What a nemesis may need that processes have only after preparation, or not at all. */
export type Facility = "failing syncs" | "a small disk" | "power failures" | "clocks";

export type Role = "looking" | "following" | "leading" | "observing";

/** By the mode that `srvr` reports; in any other, a server is looking. */
export const ROLE_OF_MODE: Readonly<Record<string, Role>> = {
  leader: "leading",
  standalone: "leading",
  follower: "following",
  observer: "observing",
};

/**
 * Where clients work in an ensemble that others use too: below the run's own znode `root`, within
 * the `chroot` of the user's connect string.
 */
export interface Sandbox {
  readonly chroot: string;
  readonly root: string;
}

export interface Testbed {
  /** Only for an ensemble that others use too. */
  readonly sandbox?: Sandbox;

  /** Cuts a server off from the others, where there are no routes between servers. */
  isolate?(server: Machine): Promise<Heal>;

  readonly time: Time;

  /** Whether a server with damaged files needs no operator. */
  readonly repairsItself: boolean;

  /** A clock for time limits, which does not advance while the servers wait for a processor. */
  timeoutClockMs(): number;

  readonly servers: readonly Machine[];
  readonly ids: readonly number[];

  /** The servers without the observers. */
  readonly voters: readonly Machine[];

  /** The smallest majority. */
  readonly quorum: number;

  readonly network: Routes;
  readonly disks: Disks;

  /** Sockets and timers for a client with this connect string. */
  clientRuntime(addresses: string): ClientRuntime;

  /** The role as last observed. */
  role(server: Machine): Role;

  /**
   * Calls the listener soon after each step in which a server's peer chart changes its state, such
   * as to "following.synchronization.…". Returns a function that ends this. Only if the servers
   * are recorded.
   */
  watchStates?(listener: (server: Machine, state: string) => void): () => void;

  /** Waits for a leader; rejects if none appears. */
  leader(timeoutMs?: number): Promise<Machine>;

  /** Waits until all servers serve clients; rejects if they do not. */
  serves(timeoutMs: number): Promise<void>;

  /** true if so many servers keep ending by themselves that waiting for an answer is pointless. */
  readonly hasLostQuorumForGood?: boolean;

  /** The last zxid that a server has applied; null while it does not serve. */
  lastZxid(server: Machine): Promise<number | null>;

  /** Digest by zxid, for some txns that the server remembers. */
  digests(server: Machine): Promise<ReadonlyMap<number, string>>;

  /** Sets the members in a server's configuration for its next start; default: all. */
  setMembers(server: Machine, ids?: readonly number[]): void;

  /** The server's line for a reconfig that adds it. */
  memberLine(server: Machine): string;

  /** Orders a leadership transfer. Returns the reason of a refusal, or null. */
  transfer(leader: Machine, successor: Machine): Promise<string | null>;

  /**
   * Connects to a port, sends the bytes, and disconnects when the server does or the time is over.
   */
  probe(server: Machine, port: LinkKind, bytes: Buffer, forMs: number): Promise<unknown>;

  /** Lets the server's monotonic clock run at this multiple of the true rate. */
  drift(server: Machine, rate: number): void;
}
