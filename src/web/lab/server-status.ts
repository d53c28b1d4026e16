/** Sums up the state of a simulated server, for its circle in the lab's picture of the ensemble. */
import { counterOf, epochOf } from "../../../spec/vocabulary.ts";
import type { LabEnsemble } from "./lab-ensemble.ts";

export interface ServerStatus {
  /** "down": the server was killed. "stopped": it has ended by itself. */
  readonly kind: "leader" | "follower" | "looking" | "joining" | "paused" | "down" | "stopped";
  /** The text in the circle: the kind, or for a joining server its phase of Zab. */
  readonly word: string;
  /** The last applied txn as "txn epoch.counter"; "" while the server is not running. */
  readonly history: string;
}

/** The current status of the server with this id. */
export function serverStatus(ensemble: LabEnsemble, id: number): ServerStatus {
  const member = ensemble.servers[id - 1];
  const server = member?.server ?? null;
  if (member === undefined || server === null) {
    const kind = member?.exit == null ? "down" : "stopped";
    return { kind, word: kind, history: "" };
  }

  const zxid = server.view.lastProcessedZxid();
  const history = `txn ${epochOf(zxid)}.${counterOf(zxid)}`;
  if (ensemble.paused.has(id)) return { kind: "paused", word: "paused", history };

  const mode = server.view.mode();
  if (mode === "leader" || mode === "follower") return { kind: mode, word: mode, history };

  const { peer } = server.member;
  if (peer.matches("looking")) return { kind: "looking", word: "looking", history };

  // The server has a role, but does not serve yet. Of "following - discovery", the phase is shown.
  return { kind: "joining", word: server.view.peerState().replace(/.* - /, ""), history };
}
