/**
 * What an operator can lay hands on: machines with their files, and our commands. The same
 * sequences of procedures run on a simulated site and on real processes, also Apache ZooKeeper's.
 */
import type { SessionCredentials, ZooKeeper } from "../../src/client/index.ts";

/** A file in one of the two `version-2` directories. */
export interface FileName {
  readonly area: "snap" | "log";
  readonly name: string;
}

export interface CopiedFile extends FileName {
  readonly bytes: Buffer;
}

/** The `server.N` lines of a zoo.cfg. Without voters, the server is a standalone one. */
export interface Members {
  readonly voters: readonly number[];
  readonly observers: readonly number[];

  /** Set if the host poses as this member, whose line then has the host's own address. */
  readonly myid?: number;
}

export interface SessionOptions {
  readonly timeoutMs: number;
  /** A session to continue; by default, a new one begins. */
  readonly session?: SessionCredentials;
}

export interface Host {
  readonly id: number;
  readonly isRunning: boolean;

  /** What the server has logged since its last start. */
  readonly output: string;

  start(members: Members): void;
  stop(how: "SIGTERM" | "SIGKILL"): Promise<void>;
  serves(): Promise<boolean>;
  connect(options: SessionOptions): ZooKeeper;

  files(): FileName[];
  /** null if the file has vanished since it was listed. */
  read(file: FileName): Buffer | null;
  remove(file: FileName): void;

  /** Creates the file anew, as `cp`, `tar` and `rsync` do. */
  put(file: CopiedFile): void;

  /** Creates the file `initialize`, which says that the server is empty on purpose. */
  initialize(): void;

  /** Writes into the file, as a fault of the disk or a snapshot of its volume does. */
  overwrite(file: CopiedFile): void;

  /** Moves the file elsewhere, and leaves a symbolic link. A simulated disk has no links. */
  link(file: FileName): void;
}

/** What a command has printed, and whether it has succeeded. */
export interface Answer {
  readonly isDone: boolean;
  readonly output: string;
}

/** Our commands. Each works on stopped servers, except `purge` and `backup`. */
export interface Commands {
  /** Types a command line that a server's message has named. */
  type(host: Host, commandLine: string): Promise<Answer>;

  purge(host: Host): Promise<Answer>;
  backup(host: Host): Promise<readonly CopiedFile[]>;

  /**
   * `restore --to` the emptied directories of this host.
   * @param options.isSeparate whether to add `--separate-ensemble`
   */
  restore(
    host: Host,
    backup: readonly CopiedFile[],
    options?: { readonly isSeparate: boolean },
  ): Promise<Answer>;

  /** `salvage --apply` with the zoo.cfg files of these hosts. */
  salvage(hosts: readonly Host[], from?: Host): Promise<Answer>;

  /** @param members what the host's zoo.cfg lists now */
  forceNewEnsemble(host: Host, members: Members): Promise<Answer>;
}

export interface Site extends AsyncDisposable {
  /** Six hosts, with the ids 1 to 6. */
  readonly hosts: readonly Host[];

  /** null on a site that runs Apache ZooKeeper. */
  readonly commands: Commands | null;

  /** How long servers get to serve or to refuse. */
  readonly patienceMs: number;

  /** Whether the site's time is virtual. */
  readonly isSimulated: boolean;

  sleep(ms: number): Promise<void>;

  /** Waits for a call of a client, while the site's time passes. */
  wait<T>(call: Promise<T>): Promise<T>;
}

/** The number of hosts of a site: an ensemble, and three hosts to which it can move. */
export const HOSTS = 6;
