/** What an operation of the simulator is, and the steps from which several are made. */
import type { Heal, Route } from "../../harness/processes/testbed.ts";
import type { RequestSource } from "../../harness/requests/request-source.ts";
import type { ServerId } from "../../spec/vocabulary.ts";
import type { Stream } from "../../src/testing/host/network.ts";
import type { Random } from "../../src/testing/random.ts";
import type { SecondEnsemble } from "./second-ensemble.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";
import type { SimulatedMachine } from "./simulated-machine.ts";
import type { WireClient } from "./wire-client.ts";

/** What an operation works with. simulate.ts builds one for each step. */
export interface OperationContext {
  readonly cluster: SimulatedCluster;
  readonly requests: RequestSource;
  readonly clients: readonly WireClient[];

  /** null unless the schedule has the operation "second ensemble". */
  readonly secondEnsemble: SecondEnsemble | null;

  /** The client and the server that the step names. */
  readonly client: WireClient;
  readonly server: SimulatedMachine;

  /** How long a fault of this step lasts. */
  readonly holdMs: number;
  readonly random: Random;

  /** Waits, but ends early when the step's fault has to end. */
  sleep(ms: number): Promise<void>;
}

/** An operation that takes time returns a promise. */
export type Operation = (context: OperationContext) => unknown;

/** Virtual time that a server gets to notice and fix a fault while there is no other one. */
export const WITHIN_MS = 8000;

/** Sends `count` random requests, and rarely one more that lacks its last few bytes. */
export function sendRequests(
  { requests, random }: OperationContext,
  client: WireClient,
  count: number,
): void {
  client.send(Array.from({ length: count }, () => requests.next(random)).flat());
  if (requests.rarely) client.send(requests.next(random), random.int(1, 9));
}

/** Lets each client send a few requests. */
export function sendFromAll(context: OperationContext): void {
  for (const client of context.clients) sendRequests(context, client, context.random.int(1, 3));
}

/** Waits for as long as the step's fault lasts, and then calls the functions that end the fault. */
export async function holdThenHeal(
  { sleep, holdMs }: OperationContext,
  heals: readonly Heal[],
): Promise<void> {
  await sleep(holdMs);
  for (const heal of heals) heal();
}

/**
 * Chooses among the links between the step's server and other servers: all of its quorum links or
 * about half of them, and sometimes its election links too.
 */
export function chooseLinks({ cluster, server: { id }, random }: OperationContext): Route[] {
  const share = random.pick([1, 1, 0.5]);
  const withElections = random.chance(0.3);
  return cluster.network.peerLinks.filter(
    ({ from, to, kind }) =>
      (from === id || to === id) && (kind === "quorum" || withElections) && random.chance(share),
  );
}

/** Holds back the bytes that the step's server sends to other servers, or receives from them. */
export function holdTraffic(
  context: OperationContext,
  direction: "outgoing" | "incoming",
  links = chooseLinks(context),
): Heal[] {
  return links.map(({ from, to, kind, forth, back }) => {
    const isOpenedByServer = from === context.server.id;
    const wires = isOpenedByServer
      ? { outgoing: forth, incoming: back }
      : { outgoing: back, incoming: forth };
    const release = wires[direction].disturb({ hold: true });
    if (kind !== "quorum") return release;

    // The learner is the server that has opened a quorum link.
    const reportRelease = context.cluster.oracle.holdsLink(from, to);
    return () => {
      release();
      reportRelease();
    };
  });
}

/** Starts a server, unless a nemesis keeps it down. */
export function restart(server: SimulatedMachine): void {
  if (!server.heldDown) server.start();
}

/** Orders each leader to transfer its leadership, and returns the successor. */
export function orderTransfer({ cluster, server, random }: OperationContext): SimulatedMachine {
  const successor = cluster.role(server) === "leading" ? random.pick(cluster.servers) : server;

  for (const other of cluster.servers) {
    if (cluster.role(other) === "leading") {
      other.process.input({ type: "TRANSFER_ORDERED", successor: successor.id as ServerId });
    }
  }
  return successor;
}

/**
 * Another program listens at this address, unless it is taken. When it gets bytes, it closes the
 * connection, stays silent, or sends a `reply`.
 */
export function strangerAt(
  { network }: SimulatedCluster,
  address: string,
  random: Random,
  reply = (): Buffer => Buffer.alloc(0),
): { readonly address: string; readonly leave: Heal } {
  const streams: Stream[] = [];
  const isListening = network.listen(address, "stranger", (_, stream) => {
    streams.push(stream);
    return {
      host: "stranger",
      connected: () => {},
      data: () => random.pick([() => stream.end(), () => stream.write(reply()), () => {}])(),
      closed: () => {},
    };
  });

  const leave = (): void => {
    if (isListening) network.unlisten(address);
    for (const stream of streams) stream.destroy();
  };
  return { address, leave };
}
