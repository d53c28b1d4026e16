/**
 * The rule of docs/guide/sizing.md for crowds, with the costs from its table. It is applied to what
 * a crowd is going to do, and never to what a server reports: a fault must not excuse itself.
 */
import { BYSTANDER_TIMEOUT_MS } from "./case.ts";
import { type Crowd, killsServer, wakesClients } from "./crowd.ts";

/** The time that a server with a whole core needs for one of each. */
const COST_MS = {
  connection: 0.5,
  tlsConnection: 5,
  watch: 0.012,
  event: 0.002,
  read: 0.05,
  write: 0.05,
  readMegabyte: 2,
  writtenMegabyte: 25,
};

/**
 * Node compiles code and collects garbage on other threads. With less than a core, these take their
 * time from the main thread, which gets only about this part while the server is new.
 */
const MAIN_THREAD_PART = 1 / 3;

/** The owner of an ephemeral node may be sent away after this part of its timeout. */
const TOLERATED_PART_OF_TIMEOUT = 1 / 6;

/** The size of a child's name in a list. */
const NAME_BYTES = 14;

/** Whether the guide promises that this crowd harms nobody. No timeout is below the bystanders'. */
export function isWithinRule(crowd: Crowd): boolean {
  return workMsOf(crowd) <= BYSTANDER_TIMEOUT_MS * TOLERATED_PART_OF_TIMEOUT;
}

/** The time that one server needs for all that can be waiting at the same moment. */
function workMsOf(crowd: Crowd): number {
  const { clients, readers = 0, cpuShare = 1, syncMs = 0 } = crowd;
  const ofClients = clients * (momentMs(crowd) + operationMs(crowd));
  const cpuMs = ofClients + readers * COST_MS.read + backgroundMs(crowd);
  const usableCores = cpuShare < 1 ? cpuShare * MAIN_THREAD_PART : 1;

  // A write waits for the sync that is under way, and then for its own.
  return cpuMs / usableCores + 2 * syncMs;
}

/** What it costs to connect or to wake one client. */
function momentMs({ moment, watches, ephemerals = 0, tls }: Crowd): number {
  const { kind, nodes = 0 } = watches ?? {};
  if (wakesClients(moment)) return (kind === "children" ? 1 : nodes) * COST_MS.event;
  if (moment !== "start" && moment !== "reconnect" && !killsServer(moment)) return 0;

  const watchCount = kind === "children" || kind === "recursive" ? 1 : nodes;
  const writes = moment === "start" ? ephemerals : 0;
  const connectionMs = tls ? COST_MS.tlsConnection : COST_MS.connection;
  return connectionMs + watchCount * COST_MS.watch + writes * COST_MS.write;
}

/** Clients take turns with their reads, so one of each counts. But writes keep their order. */
function operationMs({ operation, ephemerals = 0 }: Crowd): number {
  const transferMs = (bytes = 0) => (bytes / 1e6) * COST_MS.readMegabyte;
  const storingMs = (bytes = 0) => (bytes / 1e6) * COST_MS.writtenMegabyte;

  switch (operation.kind) {
    case "nothing":
    case "exists":
      return COST_MS.read;
    case "getData":
      return COST_MS.read + transferMs(operation.size);
    case "getChildren":
      return COST_MS.read + transferMs((operation.size ?? 0) * NAME_BYTES);
    case "close":
    case "expire":
      return (1 + ephemerals) * COST_MS.write;
    case "lock":
      return COST_MS.write + COST_MS.read;
    case "create":
    case "setData":
      return operation.outstanding * (COST_MS.write + storingMs(operation.size));
    case "multi":
      return operation.outstanding * (operation.size ?? 1) * COST_MS.write;
  }
}

function backgroundMs({ background }: Crowd): number {
  if (background === undefined) return 0;

  const { clients, kind, outstanding, watchers = 0 } = background;
  if (kind === "getData") return clients * COST_MS.read;
  return clients * outstanding * (COST_MS.write + watchers * COST_MS.event);
}
