/** State of a server for its circle in the picture. */
import { counterOf, epochOf } from "../../../spec/vocabulary.ts";
import type { LabEnsemble } from "./lab-ensemble.ts";

export interface ServerStatus {
  readonly kind: "leader" | "follower" | "looking" | "joining" | "paused" | "down" | "stopped";
  readonly word: string;
  /** The last txn as "epoch.counter"; "" while the server is down. */
  readonly history: string;
}

export function serverStatus(ensemble: LabEnsemble, id: number): ServerStatus {
  const member = ensemble.servers[id - 1];
  const server = member?.server ?? null;
  if (member === undefined || server === null) {
    return member?.exit === null || member?.exit === undefined
      ? { kind: "down", word: "down", history: "" }
      : { kind: "stopped", word: "stopped", history: "" };
  }
  const zxid = server.view.lastProcessedZxid();
  const history = `txn ${epochOf(zxid)}.${counterOf(zxid)}`;
  if (ensemble.paused.has(id)) return { kind: "paused", word: "paused", history };
  const mode = server.view.mode();
  if (mode === "leader" || mode === "follower") return { kind: mode, word: mode, history };
  const { peer } = server.member;
  if (peer.matches("looking")) return { kind: "looking", word: "looking", history };
  // With a role, the phase: discovery, synchronization.
  return { kind: "joining", word: server.view.peerState().replace(/.* - /, ""), history };
}
