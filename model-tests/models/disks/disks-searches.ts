/**
 * The searches `disks/…`: every order in which an operator can stop, start, empty, copy, restore
 * and grow three whole production servers (site.ts).
 *
 * A server's state is private, so a state of the model is a list of steps, which is run from the
 * start. Two lists count as one state if they leave the same servers running with the same kind of
 * files. The servers settle after each step; the searches of Zab try the orders of their messages.
 */
import { directoryOn } from "../../../harness/in-memory/data-directories.ts";
import { writeNewDirectory } from "../../../src/cli/backup/restore.ts";
import { firstZxidAfter } from "../../../src/server/persistence/new-history.ts";
import { FakeDisk, LOSES_UNSYNCED } from "../../../src/testing/host/fake-disk.ts";
import { always, type Model, sometimes } from "../../model-checker/model.ts";
import { type PlainStep, plainModel } from "../../model-checker/plain-model.ts";
import type { Search } from "../../model-checker/search.ts";
import { type Content, type Host, IDS, Site } from "./site.ts";

type Action = "Stop" | "Start" | "Write" | "Empty" | "Copy" | "Restore";

/** `from` is the source of a copy. */
type Step = readonly [action: Action, id: number, from?: number];

interface DisksBounds {
  readonly name: string;

  /** Whether server 1 runs standalone at first. Each later start lists all three in zoo.cfg. */
  readonly grows?: true;

  /** The number of writes at the start, and at most. */
  readonly writes: readonly [first: number, last: number];

  /** What the operator does to files, and to which servers. */
  readonly replaces: Partial<Record<"Empty" | "Copy" | "Restore", readonly number[]>>;
}

interface State {
  readonly steps: readonly Step[];
  readonly hosts: readonly Host[];
  readonly acknowledged: number;

  /** Whether a tree without an acknowledged write was served after the last step. */
  readonly servedLess: boolean;

  /** Whether the operator has asked for the backup: see `isRestore`. */
  readonly isRolledBack: boolean;
}

const isQuorum = (hosts: readonly Host[]): boolean => hosts.length * 2 > IDS.length;

const having = (hosts: readonly Host[], ...kinds: Content["kind"][]): Host[] =>
  hosts.filter(({ content }) => kinds.includes(content.kind));

const votersIn = ({ hosts }: State): Host[] => hosts.filter(({ runs }) => runs === "as a voter");

/** Whether a quorum of the servers is restored, or one of them is and all others are empty. */
function isRestore(hosts: readonly Host[]): boolean {
  const restored = having(hosts, "restored");
  const isComplete = having(hosts, "restored", "empty").length === IDS.length;
  return isQuorum(restored) || (restored.length > 0 && isComplete);
}

/** Whether the rule lets the running voters serve. It is stated here without production's code. */
function mayServe(state: State): boolean {
  const voters = votersIn(state);
  const members = having(voters, "member");
  if (members.length > 0) return isQuorum(members);

  const isNew = having(voters, "empty").length === IDS.length;
  return (
    isNew || isRestore(voters) || (isQuorum(voters) && having(voters, "standalone").length > 0)
  );
}

/** A restored server and a member do not vote for each other, so they elect nobody. */
function waitsForData(state: State): boolean {
  const voters = votersIn(state);
  const isIdle = voters.every(({ serves }) => !serves);
  return isIdle && isQuorum(voters) && having(voters, "restored").length === 0;
}

const INVARIANTS = [
  always<State>("NoWriteIsMissing", ({ servedLess, isRolledBack }) => !servedLess || isRolledBack),
  always<State>("ServesIfAllowed", (state) => {
    // A member does not join an ensemble that a restore has taken back.
    const intact = state.servedLess ? [] : having(votersIn(state), "member", "empty");
    const isServed = votersIn(state).some(({ serves }) => serves);
    return !mayServe(state) || (isServed && intact.every(({ serves }) => serves));
  }),
  always<State>(
    "WaitIsExplained",
    (state) => !waitsForData(state) || votersIn(state).every(({ explains }) => explains),
  ),
];

/** The files that `zoetrope restore` makes of a backup with the first write. */
async function restoredFiles(): Promise<FakeDisk> {
  const site = siteAfter({ name: "backup", writes: [1, 1], replaces: {} }, [], null);
  const source = directoryOn(site.ensemble.server(1).disk.clone(LOSES_UNSYNCED));
  const disk = new FakeDisk({ random: LOSES_UNSYNCED });

  await writeNewDirectory({
    database: (await source.treeAt(null)).database,
    subtree: "/",
    zxid: firstZxidAfter(await source.lastZxid()),
    ensembleId: null,
    target: directoryOn(disk),
    environment: { monotonicMs: () => 0, wallMs: () => 0, random: () => 0 },
  });
  return disk;
}

/** The site just after the last of these steps, before its servers have reacted to that one. */
function siteAfter(bounds: DisksBounds, steps: readonly Step[], restored: FakeDisk | null): Site {
  const site = new Site();
  for (const id of bounds.grows ? [1] : IDS) site.start(id, { isAlone: bounds.grows === true });

  const firstWrites = Array.from({ length: bounds.writes[0] }, (): Step => ["Write", 0]);
  for (const [action, id, from = 0] of [...firstWrites, ...steps]) {
    site.settle();
    if (action === "Stop") site.stop(id);
    if (action === "Start") site.start(id);
    if (action === "Write") site.write();
    if (action === "Empty") site.empty(id);
    if (action === "Copy") site.copy(from, id);
    if (action === "Restore") site.restore(id, restored!);
  }
  return site;
}

function* stepsFrom({ writes, replaces }: DisksBounds, state: State): Generator<Step> {
  const { hosts, acknowledged } = state;
  const isServed = hosts.some(({ serves }) => serves);
  if (isServed && acknowledged < writes[1]) yield ["Write", 0];

  for (const [at, { runs, content }] of hosts.entries()) {
    const id = at + 1;
    yield [runs === "no" ? "Start" : "Stop", id];
    if (runs !== "no") continue;

    if (replaces.Empty?.includes(id) && content.kind !== "empty") yield ["Empty", id];
    if (replaces.Restore?.includes(id) && content.kind !== "restored") yield ["Restore", id];
    if (!replaces.Copy?.includes(id)) continue;

    // No server can tell that an outdated copy has replaced its files (docs/guarantees.md).
    for (const [source, { content }] of hosts.entries()) {
      const isCurrent = content.kind === "member" && content.writes === acknowledged;
      if (source !== at && isCurrent) yield ["Copy", id, source + 1];
    }
  }
}

async function disksModel(bounds: DisksBounds): Promise<Model<State>> {
  const restored = bounds.replaces.Restore === undefined ? null : await restoredFiles();

  const stateAfter = (steps: readonly Step[]): State => {
    const site = siteAfter(bounds, steps, restored);
    const isRolledBack = isRestore(site.hosts);

    site.settle();
    const { hosts, acknowledged, fewestServed } = site;
    return { steps, hosts, acknowledged, servedLess: fewestServed < acknowledged, isRolledBack };
  };

  function* steps(state: State): Generator<PlainStep<State>> {
    // After a restore has taken effect, the operator must remove the earlier history.
    if (state.servedLess) return;

    for (const step of stepsFrom(bounds, state)) {
      const [action, id, from] = step;
      const server = action === "Write" ? "a node" : `s${id}`;
      const detail = from === undefined ? server : `s${from} to ${server}`;
      yield { action, detail, next: stateAfter([...state.steps, step]) };
    }
  }

  const [first, last] = bounds.writes;
  return plainModel<State>({
    name: `disks/${bounds.name}`,
    initial: [stateAfter([])],
    actions: ["Stop", "Start", ...(first < last ? ["Write"] : []), ...Object.keys(bounds.replaces)],
    steps,
    key: ({ steps: _, ...state }) => JSON.stringify(state),
    properties: {
      always: INVARIANTS,
      sometimes: [sometimes("a quorum waits for data", waitsForData)],
    },
    facts: ({ hosts }) => new Map(hosts.map((host, at) => [`s${at + 1}`, describe(host)])),
  });
}

function describe({ content, runs, serves }: Host): string {
  const activity = serves ? "serves" : "waits";
  return `${content.kind} with ${content.writes} writes, ${runs === "no" ? "down" : activity}`;
}

function boundsText({ grows, writes, replaces }: DisksBounds): string {
  const faults = Object.entries(replaces).map(([action, ids]) => `${action} of ${ids.join("/")}`);
  const servers = grows ? "1 standalone server that grows to 3" : "3 servers";
  return `${servers}, <= ${writes[1]} writes, any number of Stop, Start, ${faults.join(", ")}`;
}

const BOUNDS: readonly DisksBounds[] = [
  { name: "emptied", writes: [1, 2], replaces: { Empty: IDS } },
  { name: "grown", grows: true, writes: [1, 2], replaces: { Empty: [2, 3] } },
  { name: "copied", writes: [1, 2], replaces: { Empty: [2, 3], Copy: [3] } },
  { name: "restored", writes: [2, 2], replaces: { Empty: [2, 3], Restore: [1, 2] } },
];

export const DISKS_SEARCHES: readonly Search[] = BOUNDS.map((bounds) => ({
  name: `disks/${bounds.name}`,
  bounds: boundsText(bounds),
  length: "quick",
  load: () => disksModel(bounds),
}));
