/** Prepared scenes: scripted scenarios with explanations. */
import type { TxnState } from "../../testing/host/log-watch.ts";
import { type Action, allCables, type LabWorld } from "./lab-ensemble.ts";
import { serverStatus } from "./server-status.ts";

interface SceneStep {
  readonly say: string;
  /** Actions at the start of the step. */
  readonly act?: (world: LabWorld) => readonly Action[];
  /** Time passes until this condition holds; then the next step can be shown. */
  readonly until?: (world: LabWorld) => boolean;
}

export interface Scene {
  readonly title: string;
  readonly servers: number;
  readonly steps: readonly SceneStep[];
}

const ids = (world: LabWorld): number[] => world.servers.map(({ id }) => id);
const leaders = (world: LabWorld): number[] =>
  ids(world).filter((id) => serverStatus(world, id).kind === "leader");
const leaderOf = (world: LabWorld): number => leaders(world).at(-1) ?? 1;
const followerOf = (world: LabWorld): number =>
  ids(world).find((id) => serverStatus(world, id).kind === "follower") ?? 1;
const serves = (world: LabWorld, id: number): boolean =>
  ["leader", "follower"].includes(serverStatus(world, id).kind);
const allServe = (world: LabWorld): boolean =>
  world.servers.every(({ id, running }) => !running || world.paused.has(id) || serves(world, id));
const hasTxn = (world: LabWorld, id: number, state: TxnState): boolean =>
  world.lastTxns(3).some((zxid) => world.logs[id - 1]!.stateOf(zxid) === state);

/** A server id that a scene needs again in a later step. */
const remembered = new WeakMap<LabWorld, number>();
const remember = (world: LabWorld, server: number): number => {
  remembered.set(world, server);
  return server;
};
const recall = (world: LabWorld): number => remembered.get(world) ?? 1;

const START: SceneStep = {
  say:
    "Five servers start with empty disks. Each is looking for a leader: it votes for itself and " +
    "tells the others. A better vote (a longer history, then the larger number) wins it over.",
  until: (world) => leaders(world).length > 0 && allServe(world),
};

export const SCENES: readonly Scene[] = [
  {
    title: "A leader is elected",
    servers: 5,
    steps: [
      START,
      {
        say:
          "A quorum agreed. The leader asked its followers for the newest epoch they know " +
          "(FOLLOWERINFO), announced the next one (LEADERINFO), " +
          "brought everybody to the same history (DIFF, " +
          "NEWLEADER) and opened for clients (UPTODATE). Choose a server to see its chart.",
      },
    ],
  },
  {
    title: "The leader dies",
    servers: 5,
    steps: [
      START,
      {
        say:
          "The leader's process is killed. " +
          "Its connections break, so the others learn of it at once, and look for a new leader.",
        act: (world) => [{ do: "kill", server: remember(world, leaderOf(world)) }],
        until: (world) => leaders(world).length > 0 && allServe(world),
      },
      {
        say:
          "There is a new leader and a new epoch. Now the old leader's process starts again. " +
          "It finds the others following somebody and joins them.",
        act: (world) => [{ do: "start", server: recall(world) }],
        until: (world) => serves(world, recall(world)),
      },
      { say: "Everybody is back, with the same history." },
    ],
  },
  {
    title: "A proposal that nobody else has",
    servers: 3,
    steps: [
      { ...START, say: "Three servers elect a leader." },
      {
        say: "A client connects to the leader. Its session is the first txn in all logs.",
        act: (world) => [{ do: "type", line: `connect s${remember(world, leaderOf(world))}:2181` }],
        until: (world) => ids(world).every((id) => hasTxn(world, id, "committed")) && !world.busy(),
      },
      {
        say:
          "The leader's cables are pulled, and the client asks it to create /lost. " +
          "The leader writes the proposal to its log, but no follower can acknowledge it: " +
          "the client gets no answer.",
        act: (world) => [
          ...allCables(world, recall(world), "cut"),
          { do: "type", line: "create /lost x" },
        ],
        until: (world) =>
          leaders(world).some((id) => id !== recall(world)) &&
          hasTxn(world, recall(world), "logged"),
      },
      {
        say:
          "The other two are a quorum and have a leader of their own; the old one has stepped " +
          "down, because no quorum answers it. The cables are plugged in again.",
        act: (world) => allCables(world, recall(world), "join"),
        until: (world) => allServe(world) && !hasTxn(world, recall(world), "logged"),
      },
      {
        say:
          "The old leader was told to cut the proposal off its log (TRUNC), " +
          "or got a snapshot (SNAP) if the new epoch had txns already. The proposal was never " +
          "committed, and nobody was told that it was. `ls /` shows no /lost.",
        act: () => [
          { do: "type", line: "connect s1:2181,s2:2181,s3:2181" },
          { do: "type", line: "ls /" },
        ],
      },
    ],
  },
  {
    title: "Two of five are not enough",
    servers: 5,
    steps: [
      START,
      {
        say:
          "Three servers are killed, one after the other. As long as three of five live, writes " +
          "go on; with two, nobody may lead: " +
          "the three others could have agreed on something else.",
        act: (world) =>
          [5, 4, 3]
            .filter((id) => world.servers[id - 1]?.running)
            .map((server) => ({ do: "kill", server })),
        until: (world) => ids(world).every((id) => !serves(world, id)),
      },
      {
        say: "The two that are left look for a leader and find no quorum. One more server is enough.",
        act: () => [{ do: "start", server: 3 }],
        until: (world) => leaders(world).length > 0 && allServe(world),
      },
      { say: "Three of five: the ensemble serves again." },
    ],
  },
  {
    title: "A slow disk holds nobody up",
    servers: 3,
    steps: [
      { ...START, say: "Three servers elect a leader." },
      {
        say:
          "One follower's disk now takes 400 ms for each write. " +
          "A client creates a node: two of three have it on disk within milliseconds, " +
          "so it is committed long before the slow one acknowledges.",
        act: (world) => [
          { do: "slowDisk", server: followerOf(world), ms: 400 },
          { do: "type", line: "create /fast yes" },
        ],
        until: (world) => !world.busy(),
      },
      {
        say:
          "Now make the leader's disk slow too, in its panel, and write again: " +
          "two slow disks of three, and every write waits.",
      },
    ],
  },
  {
    title: "The paused leader (a famous trap)",
    servers: 3,
    steps: [
      { ...START, say: "Three servers elect a leader." },
      {
        say:
          "The leader is paused, as by a long garbage collection. It still believes that it " +
          "leads. The others hear nothing from it and elect another leader.",
        act: (world) => [{ do: "pause", server: remember(world, leaderOf(world)) }],
        until: (world) => leaders(world).some((id) => id !== recall(world)),
      },
      {
        say:
          "It wakes up. For a moment there are two leaders, but only one has a quorum: " +
          "what the old one proposes carries an old epoch, and nobody acknowledges it. " +
          "It steps down and follows.",
        act: (world) => [{ do: "resume", server: recall(world) }],
        until: (world) => serverStatus(world, recall(world)).kind === "follower",
      },
      { say: "One leader, one history." },
    ],
  },
];
