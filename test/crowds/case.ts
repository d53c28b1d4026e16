/**
 * What the check `crowds` runs. A case is either a crowd of well-behaved clients (crowd.ts) or the
 * expensive requests of one client (costs/). The clients of a case are called its load.
 */

/** The session timeout of the bystanders. */
export const BYSTANDER_TIMEOUT_MS = 10_000;

/** The longest wait of a bystander for an answer. A real client then gives up its connection. */
export const MAX_WAIT_MS = Math.round((BYSTANDER_TIMEOUT_MS * 2) / 3);

/** The servers that the load is sent to. */
export interface Target {
  /**
   * The client port of a follower, or of the standalone server. If a server is killed in this case,
   * it is the port of that server.
   */
  readonly clientPort: number;

  /** The client ports of all servers, including `clientPort`. The leader's is the first. */
  readonly clientPorts: readonly number[];

  /** With TLS, the client ports are secure ones, and these are the files that a client needs. */
  readonly certificates: { readonly authority: string; readonly client: string } | null;

  /** The election port of the server that has `clientPort`. */
  readonly electionPort: number;

  /** The quorum port of the leader. */
  readonly quorumPort: number;

  /** The process of the observer; null unless the case asks for an observer. */
  readonly observerPid: number | null;

  /** The two HTTP ports are open only for a case with `http`. */
  readonly adminPort: number;
  readonly metricsPort: number;

  /**
   * Ends the preparation: only the waits from now until the load is done are printed. If the case
   * kills a server, that happens now.
   */
  prepared(): Promise<void>;
}

/** What has happened to a group of clients. */
export interface Losses {
  /** Connections that a server has closed, apart from those that a killed server explains. */
  disconnections: number;

  lostSessions: number;

  /** The number of unexpected replies by error code. */
  readonly errors: Record<number, number>;
}

export const noLosses = (): Losses => ({ disconnections: 0, lostSessions: 0, errors: {} });

/** What the process of the load reports at its end. */
export interface LoadReport extends Losses {
  /** Whether that process was too slow to ping in time, which may have cost it sessions. */
  readonly wasLate: boolean;

  /** One sentence for each result that is not what the case expects. */
  readonly wrongResults: readonly string[];
}

/**
 * With "container", each server is told that it has `bytes`, and must stay below that. With
 * "growth", all servers together may grow by `bytes`.
 */
interface MemoryLimit {
  readonly kind: "container" | "growth";
  readonly bytes: number;
}

export type HarmKind =
  | "ended server"
  | "no recovery"
  | "election"
  | "memory"
  | "long wait"
  | "unfinished load"
  | "wrong result"
  | `${"bystanders" | "crowd"} lost ${"sessions" | "connections"}`;

/** A fault of Zoetrope that is not repaired yet. A case that has one is expected to fail. */
export interface KnownFault {
  readonly what: string;

  /** Any other harm still fails the check. */
  readonly causes: readonly HarmKind[];
}

/** What makes the servers' machine weaker than the one on which the check runs. */
export interface Machine {
  /** The time that each sync of a file takes. Without it, the servers do not sync. */
  readonly syncMs?: number | undefined;

  /** The part of a core that each server has after the preparation. */
  readonly cpuShare?: number | undefined;
}

export interface Case extends Machine {
  /** Selects the case on the command line. */
  readonly name: string;

  /** What the load does. */
  readonly what: string;

  /** The size of the ensemble; 1 is a standalone server. */
  readonly servers: number;

  /** The id of a server that is an observer. */
  readonly observer?: number;

  /** Additional lines for zoo.cfg. */
  readonly settings: readonly string[];

  /** Whether the server opens its AdminServer and `/metrics`. */
  readonly http?: true;

  /** Whether the load uses TLS, with certificates on both sides. The bystanders do not. */
  readonly tls?: true;

  /** The server that is killed at the end of the preparation. */
  readonly kills?: "leader" | "follower";

  readonly memoryLimit: MemoryLimit;

  readonly knownBug?: KnownFault | undefined;

  /** Whether the sizing guide asks for longer timeouts than the clients have (sizing.ts). */
  readonly isOversized?: boolean;

  /** How long after the load its consequences, such as closing connections, still count. */
  readonly settleMs: number;

  /** Runs in the process of the load, and resolves when all its requests are done. */
  sendLoad(target: Target): Promise<LoadReport>;
}
