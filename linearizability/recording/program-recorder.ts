/**
 * Records the connections of a program that talks to the servers through proxies. It finds out
 * which connections belong to one client, which a proxy can tell only from their sessions.
 */
import type { Tap, TappedConnection } from "../../harness/processes/network/link.ts";
import { formatSessionId } from "../../spec/vocabulary.ts";
import { ConnectionTap, type Handshake, TappedClient } from "./connection-tap.ts";
import { type LiveConnection, ProgramFaults } from "./program-faults.ts";
import type { Recorder } from "./recorder.ts";

/** The first byte of a TLS handshake. No frame of ZooKeeper is long enough to begin with it. */
const TLS_HANDSHAKE = 0x16;

export class ProgramRecorder {
  /** The numbers that the program's clients have in the history. */
  readonly procs: number[] = [];

  /** Whether a connection was refused because it began with TLS. */
  hasRefusedTls = false;

  readonly faults = new ProgramFaults();

  readonly #recorder: Recorder;
  readonly #say: (text: string) => void;

  /** By session id: the client that has used the session last. */
  readonly #clients = new Map<string, TappedClient>();

  constructor(recorder: Recorder, say: (text: string) => void) {
    this.#recorder = recorder;
    this.#say = say;
  }

  /** The number of sessions that the program has used so far. */
  get sessions(): number {
    return this.#clients.size;
  }

  /** The tap for a new connection to this server. */
  tap(server: number, connection: TappedConnection): Tap {
    const { faults } = this;
    const refuse = connection.reset;
    let live: LiveConnection | undefined;

    const tap = new ConnectionTap({
      recorder: this.#recorder,
      server,
      begin: (handshake) =>
        handshake.sessionId === 0n
          ? [this.#newClient(), null]
          : [this.#resumingClient(handshake), "resuming"],
      admits: ({ sessionId }) => {
        const isAdmitted = faults.admits(formatSessionId(sessionId), server);
        if (!isAdmitted) refuse();
        return isAdmitted;
      },
      granted: (client, timeoutMs) => {
        this.#clients.set(client.session, client);
        live = { ...connection, session: client.session, timeoutMs, server };
        faults.connected(live);
      },
      requested: (operation) => {
        faults.requested(operation);
        if (faults.losesRequest(operation)) refuse();
      },
      refused: (operation, err) => faults.refused(operation, err),
      answering: (operation, result) => {
        faults.answered(live!.session, operation, result);
        if (result !== null && faults.losesAnswerTo(operation)) refuse();
      },
    });

    let isFirstChunk = true;
    return {
      sent: (chunk) => {
        const isTls = isFirstChunk && chunk[0] === TLS_HANDSHAKE;
        isFirstChunk = false;
        if (!isTls) return tap.sent(chunk);

        if (!this.hasRefusedTls) this.#say(TLS_REFUSAL);
        this.hasRefusedTls = true;
        refuse();
      },
      received: (chunk) => tap.received(chunk),
      ended: () => {
        if (live !== undefined) faults.disconnected(live);
        tap.ended();
      },
    };
  }

  /**
   * The checker expects that a client has seen all of its recorded answers. But the program may
   * have dropped its connection without reading the last ones, or have handed its session to
   * another process. The history then goes on with a new client in the same session.
   */
  #resumingClient({ sessionId, lastZxidSeen }: Handshake): TappedClient {
    const session = formatSessionId(sessionId);
    const known = this.#clients.get(session);
    if (known?.liveConnections === 0 && known.lastZxid <= lastZxidSeen) return known;

    const client = this.#newClient();
    client.session = session;
    client.password = known?.password ?? null;
    client.connections = known?.connections ?? 0;
    this.#clients.set(session, client);
    return client;
  }

  #newClient(): TappedClient {
    return new TappedClient(() => {
      const proc = this.#recorder.nextProc();
      this.procs.push(proc);
      return proc;
    });
  }
}

export const TLS_REFUSAL =
  "The program connected with TLS. The proxy cannot record encrypted traffic, so it " +
  "rejected the connection. Disable TLS in the program's ZooKeeper client for this run.";
