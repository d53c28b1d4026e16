/**
 * Watches simulated servers for what no client can see: whether they follow spec/proof, the invariants of `spec/` about
 * commits and about servers without a leader, and the servers' own complaints.
 * The history checker evaluates the invariants about clients.
 */

import { CommitGhost } from "../../model-tests/models/servers/commit-ghost.ts";
import { REFINEMENT } from "../../model-tests/refinement/actor.ts";
import { Refinement } from "../../model-tests/refinement/refinement.ts";
import { byName } from "../../spec/invariants/by-name.ts";
import { CLIENT_INVARIANTS } from "../../spec/invariants/client.invariants.ts";
import { SERVICE_INVARIANTS } from "../../spec/invariants/service.invariants.ts";
import { formatZxid, type Zxid } from "../../spec/vocabulary.ts";
import type { Report } from "../../src/common/io/environment.ts";
import { isServed } from "../../src/server/requests/connection/connection-table.ts";
import type { Server } from "../../src/server/server.ts";
import type { FakeDisk } from "../../src/testing/host/fake-disk.ts";
import type { Line } from "../history/format.ts";
import { SyncWatch } from "./sync-watch.ts";

const IS_COMMITTED = byName(CLIENT_INVARIANTS, "OnlyCommittedIsSeen")[0]!;
const LETS_GO = byName(SERVICE_INVARIANTS, "LeaderlessServerLetsGo")[0]!;

export interface Failure {
  /** The property; failures with the same name count as the same when a schedule is shrunk. */
  readonly name: string;
  readonly detail: string;
}

export class Monitor {
  readonly failures: Failure[] = [];
  readonly ghost: CommitGhost;
  readonly refinement: Refinement;
  /** By process: the time on its own clock at which it last stopped serving. */
  readonly #lostLeaderMs = new WeakMap<Server, number>();
  readonly #syncs: SyncWatch;
  #isStopped = false;

  constructor(voters: readonly number[], nowMs: () => number) {
    this.ghost = new CommitGhost(voters);
    this.refinement = new Refinement({ voters, nowMs, failed: (detail) => this.fail(REFINEMENT, detail) });
    this.#syncs = new SyncWatch(this.ghost);
  }

  /** To be called for each new process. */
  started(server: Server, disk: FakeDisk): void {
    if (server.config.standalone || this.#isStopped) return;
    this.ghost.watch(server);
    this.refinement.watch(server, disk);
  }

  /** The history that was watched so far has ended, as by a restore. */
  stop(): void {
    this.#isStopped = true;
    this.refinement.stop();
  }

  stepped(server: Server): void {
    if (!this.#isStopped) this.ghost.stepped(server);
    const mode = server.view.mode();
    this.#syncs.stepped(server, mode !== null && mode !== "read-only");
    // A server can find a leader and lose it within one turn.
    if (mode !== null) this.#lostLeaderMs.delete(server);
  }

  /** `nowMs`: the server's monotonic clock. */
  turnEnded(server: Server, nowMs: number): void {
    const { peer } = server.member;
    if (server.view.mode() !== null || peer.context.kind === "observer") return void this.#lostLeaderMs.delete(server);
    const sinceMs = this.#lostLeaderMs.get(server) ?? nowMs;
    this.#lostLeaderMs.set(server, sinceMs);
    const clients = [...server.service.connections()].filter(({ state }) => isServed[state]).length;
    const leaderlessMs = Math.floor(nowMs - sinceMs);
    if (LETS_GO.holds({ servers: [{ leaderlessMs, clients }] })) return;
    this.#violated(LETS_GO, `server ${server.config.serverId} has ${clients} clients after ${leaderlessMs} ms`);
  }

  /** Most txns that are shown too early are committed a moment later, so the history alone would not tell. */
  recorded(line: Line): void {
    const { committedZxid } = this.ghost;
    // A standalone server has no epochs, and is not watched.
    if (committedZxid === 0) return;
    const ofSync = this.#syncs.recorded(line);
    if (ofSync !== null) this.failures.push(ofSync);
    if (!("zxid" in line && "proc" in line)) return;
    if (IS_COMMITTED.holds({ committedZxid, clients: [{ seenZxid: line.zxid, wentBack: false }] })) return;
    const [seen, committed] = [line.zxid, committedZxid].map((zxid) => formatZxid(zxid as Zxid));
    this.#violated(
      IS_COMMITTED,
      `server ${line.server} shows ${seen} to p${line.proc} when only ${committed} is committed`,
    );
  }

  /** `isExcused`: whether a fault of the server's disk explains errors. */
  reported(id: number, { level, message, data }: Report, isExcused: boolean): void {
    // Two servers that answer each other's answers run into the limit of the election port.
    const isStorm = String(data?.["reason"]).endsWith("messages within a second");
    // Partitions can leave no server that could lead. The check of progress finds it if this is not true.
    const isConstrained = data?.["code"] === "HISTORY_ELSEWHERE";
    if ((level === "error" && !isExcused && !isConstrained) || isStorm || message.startsWith("an event that its chart"))
      this.fail("NoComplaint", `server ${id} reports: ${message} ${JSON.stringify(data ?? {})}`);
  }

  fail(name: string, detail: string): void {
    this.failures.push({ name, detail });
  }

  #violated({ name, sentence }: { readonly name: string; readonly sentence: string }, facts: string): void {
    this.fail(name, `${sentence} But ${facts}.`);
  }
}
