/**
 * The lab's prepared scenes: guided tours in which a script injects faults into the simulated
 * ensemble, and explains step by step what the reader sees.
 */
import type { TxnState } from "../../testing/host/log-watch.ts";
import { type Action, allCables, type LabEnsemble } from "./lab-ensemble.ts";
import { serverStatus } from "./server-status.ts";

interface SceneStep {
  /** The explanation that is shown during the step. */
  readonly say: string;
  /** Actions at the start of the step. */
  readonly act?: (ensemble: LabEnsemble) => readonly Action[];
  /** Time passes until this condition holds; then the next step can be shown. */
  readonly until?: (ensemble: LabEnsemble) => boolean;
}

/** A tour, which begins with a new ensemble of `servers` servers. */
export interface Scene {
  readonly title: string;
  readonly servers: number;
  readonly steps: readonly SceneStep[];
}

const ids = (ensemble: LabEnsemble): number[] => ensemble.servers.map(({ id }) => id);

const leaders = (ensemble: LabEnsemble): number[] =>
  ids(ensemble).filter((id) => serverStatus(ensemble, id).kind === "leader");

const leaderOf = (ensemble: LabEnsemble): number => leaders(ensemble).at(-1) ?? 1;

const followerOf = (ensemble: LabEnsemble): number =>
  ids(ensemble).find((id) => serverStatus(ensemble, id).kind === "follower") ?? 1;

const serves = (ensemble: LabEnsemble, id: number): boolean =>
  ["leader", "follower"].includes(serverStatus(ensemble, id).kind);

/** Whether all servers serve that are neither down nor paused. */
const allServe = (ensemble: LabEnsemble): boolean =>
  ensemble.servers.every(
    ({ id, running }) => !running || ensemble.paused.has(id) || serves(ensemble, id),
  );

/** Whether one of the last three txns has this state at the server. */
const hasTxn = (ensemble: LabEnsemble, id: number, state: TxnState): boolean =>
  ensemble.lastTxns(3).some((zxid) => ensemble.logs[id - 1]!.stateOf(zxid) === state);

/** Whether the server's tree has this znode. */
const hasNode = (ensemble: LabEnsemble, id: number, path: string): boolean =>
  ensemble.servers[id - 1]?.server?.database.tree.get(path) !== undefined;

/** A server id that a scene needs again in a later step. */
const remembered = new WeakMap<LabEnsemble, number>();

const remember = (ensemble: LabEnsemble, server: number): number => {
  remembered.set(ensemble, server);
  return server;
};

const recall = (ensemble: LabEnsemble): number => remembered.get(ensemble) ?? 1;

const START: SceneStep = {
  say:
    "Five servers start with empty disks. Each is looking for a leader: it votes for itself " +
    "and tells the others. A server changes its vote when it hears of a better candidate: one " +
    "with newer data, or with the same data and a higher server id.",
  until: (ensemble) => leaders(ensemble).length > 0 && allServe(ensemble),
};

/** In the order of the menu. */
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
          "brought everybody to the same history (DIFF, NEWLEADER) " +
          "and opened for clients (UPTODATE). Choose a server to see its chart.",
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
          "Its connections break, so the others notice immediately and look for a new leader.",
        act: (ensemble) => [{ do: "kill", server: remember(ensemble, leaderOf(ensemble)) }],
        until: (ensemble) => leaders(ensemble).length > 0 && allServe(ensemble),
      },
      {
        say:
          "There is a new leader and a new epoch. Now the old leader's process starts again. " +
          "It finds the others following somebody and joins them.",
        act: (ensemble) => [{ do: "start", server: recall(ensemble) }],
        until: (ensemble) => serves(ensemble, recall(ensemble)),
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
        say: "A client connects to the leader. Its session is the first transaction in all logs.",
        act: (ensemble) => [
          { do: "type", line: `connect s${remember(ensemble, leaderOf(ensemble))}:2181` },
        ],
        until: (ensemble) =>
          ids(ensemble).every((id) => hasTxn(ensemble, id, "committed")) && !ensemble.isBusy(),
      },
      {
        say:
          "The leader's cables are pulled, and the client asks it to create /lost. " +
          "The leader writes the proposal to its log, but no follower can acknowledge it: " +
          "the client gets no response.",
        act: (ensemble) => [
          ...allCables(ensemble, recall(ensemble), "cut"),
          { do: "type", line: "create /lost x" },
        ],
        until: (ensemble) =>
          leaders(ensemble).some((id) => id !== recall(ensemble)) &&
          hasTxn(ensemble, recall(ensemble), "logged"),
      },
      {
        say:
          "The other two are a quorum and have a leader of their own; the old one has stepped " +
          "down, because no quorum responds. The cables are plugged in again.",
        act: (ensemble) => allCables(ensemble, recall(ensemble), "join"),
        until: (ensemble) => allServe(ensemble) && !hasTxn(ensemble, recall(ensemble), "logged"),
      },
      {
        say:
          "The old leader was told to cut the proposal off its log (TRUNC), or got a snapshot " +
          "(SNAP) if the new epoch had transactions already. The proposal was never committed, " +
          "and nobody was told that it was. `ls /` shows no /lost.",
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
          "Three servers are killed, one after the other. As long as three of the five run, " +
          "writes continue. Two servers must not elect a leader, because the other three could " +
          "have committed different writes.",
        act: (ensemble) =>
          [5, 4, 3]
            .filter((id) => ensemble.servers[id - 1]?.running)
            .map((server) => ({ do: "kill", server })),
        until: (ensemble) => ids(ensemble).every((id) => !serves(ensemble, id)),
      },
      {
        say:
          "The two that are left look for a leader and find no quorum. " +
          "One more server is enough.",
        act: () => [{ do: "start", server: 3 }],
        until: (ensemble) => leaders(ensemble).length > 0 && allServe(ensemble),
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
        act: (ensemble) => [
          { do: "slowDisk", server: followerOf(ensemble), ms: 400 },
          { do: "type", line: "create /fast yes" },
        ],
        until: (ensemble) => hasNode(ensemble, followerOf(ensemble), "/fast"),
      },
      {
        say:
          "Now make the leader's disk slow too, in its panel, and write again. With two of the " +
          "three disks slow, every write waits.",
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
        act: (ensemble) => [{ do: "pause", server: remember(ensemble, leaderOf(ensemble)) }],
        until: (ensemble) => leaders(ensemble).some((id) => id !== recall(ensemble)),
      },
      {
        say:
          "It wakes up. For a moment there are two leaders, but only one has a quorum: " +
          "what the old one proposes carries an old epoch, and nobody acknowledges it. " +
          "It steps down and follows.",
        act: (ensemble) => [{ do: "resume", server: recall(ensemble) }],
        until: (ensemble) => serverStatus(ensemble, recall(ensemble)).kind === "follower",
      },
      { say: "One leader, one history." },
    ],
  },
];
