/**
 * The workloads of the generator of legal histories (history-generator.ts): the kinds of operations
 * that its random clients request, and mixes of these kinds. The znodes are registers /r0, /r1 …, a
 * queue /q, ephemeral nodes below /e, and a set below /s.
 */
import type { Random } from "../../../src/testing/random.ts";
import { type ClientRequest, create } from "./requests.ts";

export interface Mix {
  /** The relative frequency of each kind of operation. */
  readonly weights: Readonly<Partial<Record<keyof typeof KINDS, number>>>;

  /** Number of registers /r0, /r1 …, and of children of /e and /s. */
  readonly keys: number;

  /** The requests before the random ones, and the reads after them. */
  readonly prepare: readonly ClientRequest[];
  readonly final?: readonly ClientRequest[];
}

/** What a client knows, which makes useful conditional writes possible. */
export interface Knowledge {
  /** Latest known versions by path. */
  readonly versions: ReadonlyMap<string, number>;

  /** Latest known children of /q. */
  readonly queue: readonly string[];
}

/** The random values from which a kind of operation builds its requests. */
interface Choice {
  readonly random: Random;
  readonly known: Knowledge;

  /** A register, and the number of a child of /e or /s or of another register. */
  readonly path: string;
  readonly n: number;

  /** A value that no other operation writes. */
  readonly data: string;

  /** The register's version as far as the client knows, or a guess. */
  readonly version: number;
}

const read = (
  op: "getData" | "exists" | "getChildren",
  path: string,
  watch = false,
): ClientRequest => ({
  op,
  args: watch ? { path, watch } : { path },
});
const set = (path: string, data: string, version = -1) =>
  ({ op: "setData", args: { path, data, version } }) as const;
const remove = (path: string, version = -1): ClientRequest => ({
  op: "delete",
  args: { path, version },
});
const sync = (path: string): ClientRequest => ({ op: "sync", args: { path } });

const KINDS = {
  set: ({ path, data }) => [set(path, data)],
  cas: ({ path, data, version }) => [set(path, data, version)],
  get: ({ path }) => [read("getData", path)],
  exists: ({ n }) => [read("exists", `/s/${n}`)],
  create: ({ n, data }) => [create(`/s/${n}`, data, "persistent")],
  delete: ({ n }) => [remove(`/s/${n}`)],
  list: () => [read("getChildren", "/q")],
  enqueue: ({ data }) => [create("/q/n-", data, "persistentSequential")],
  dequeue: ({ random, known: { queue } }) => [
    remove(`/q/${queue.length === 0 ? "n-0000000000" : random.pick(queue)}`),
  ],
  ephemeral: ({ n, data }) => [create(`/e/${n}`, data, "ephemeral")],
  multi: ({ path, n, data, version }) => [
    { op: "multi", args: { ops: [{ op: "check", args: { path, version } }, set(`/r${n}`, data)] } },
  ],
  multiCheckingLast: ({ path, n, data, version }) => [
    { op: "multi", args: { ops: [set(`/r${n}`, data), { op: "check", args: { path, version } }] } },
  ],
  sync: () => [sync("/")],
  syncGet: ({ path }) => [sync(path), read("getData", path)],
  watchGet: ({ path }) => [read("getData", path, true)],
  watchExists: ({ n }) => [read("exists", `/s/${n}`, true)],
  watchList: ({ random }) => [read("getChildren", random.pick(["/q", "/e", "/s"]), true)],
  watchForEver: ({ path }) => [{ op: "addWatch", args: { path, mode: "persistent" } }],
  watchBelow: () => [{ op: "addWatch", args: { path: "/s", mode: "persistentRecursive" } }],
  close: () => [{ op: "closeSession", args: {} }],
  // On the registers themselves, so that even a few operations conflict.
  existsRegister: ({ path }) => [read("exists", path)],
  createRegister: ({ path, data }) => [create(path, data, "persistent")],
  deleteRegister: ({ random, path }) => [remove(path, random.pick([-1, 0, 1]))],
  listRegister: ({ random, path }) => [read("getChildren", random.pick(["/", path]))],
  belowRegister: ({ path, data }) => [create(`${path}/n`, data, "persistentSequential")],
  ownedBelow: ({ random, path, n, data }) => [
    create(`${path}/${n}`, data, random.pick(["ephemeral", "ephemeralSequential"])),
  ],
  multiBelow: ({ random, path, n, data }) => [
    {
      op: "multi",
      args: {
        ops: [
          {
            op: "create",
            args: {
              path: `${path}/${n}${random.pick(["", "/x", "/x/y"])}`,
              data,
              mode: "persistent",
            },
          },
        ],
      },
    },
  ],
  deleteBelow: ({ path, n }) => [remove(`${path}/${n}`)],
  multiGuess: ({ random, path, n, data }) => [
    {
      op: "multi",
      args: {
        ops: [{ op: "check", args: { path, version: random.int(-1, 1) } }, set(`/r${n}`, data)],
      },
    },
  ],
} satisfies Record<string, (choice: Choice) => ClientRequest[]>;

/** Draws the next requests of a client. */
export function drawRequests(
  random: Random,
  { keys, weights }: Mix,
  known: Knowledge,
  data: string,
): ClientRequest[] {
  const path = `/r${random.below(keys)}`;
  const version = known.versions.get(path) ?? random.below(2);
  return KINDS[random.weighted(weights)]({
    random,
    known,
    path,
    n: random.below(keys),
    data,
    version,
  });
}

function registers(keys: number): ClientRequest[] {
  return Array.from({ length: keys }, (_, i) => create(`/r${i}`, "0", "persistent"));
}

/** All kinds of operations on few znodes. */
export function everything(keys = 2): Mix {
  const reads = { get: 6, exists: 2, list: 2, sync: 1, syncGet: 3 };
  const writes = {
    set: 6,
    cas: 4,
    create: 3,
    delete: 3,
    enqueue: 3,
    dequeue: 2,
    ephemeral: 3,
    multi: 3,
    close: 0.3,
  };
  const watches = { watchGet: 3, watchExists: 3, watchList: 3, watchForEver: 1, watchBelow: 1 };

  return {
    keys,
    weights: { ...reads, ...writes, ...watches },
    prepare: [
      ...registers(keys),
      ...["/q", "/e", "/s"].map((path) => create(path, "", "persistent")),
    ],
    final: [
      ...Array.from({ length: keys }, (_, i) => read("getData", `/r${i}`)),
      read("getChildren", "/q"),
      read("getChildren", "/e"),
    ],
  };
}

/** Reads, writes and conditional writes of single znodes. */
export function registerMix(keys: number): Mix {
  return { keys, weights: { set: 3, cas: 3, get: 4, syncGet: 1 }, prepare: registers(keys) };
}

/** Registers with ephemeral children, which are deleted with their sessions. */
export function familyMix(keys: number): Mix {
  const { weights, prepare } = smallMix(keys);
  return {
    keys,
    prepare,
    weights: {
      ...weights,
      belowRegister: 0,
      ownedBelow: 3,
      multiBelow: 1,
      deleteBelow: 2,
      deleteRegister: 4,
      watchGet: 2,
      close: 1.5,
    },
  };
}

/** Registers that come and go. Only the first exists at the start. */
export function smallMix(keys: number): Mix {
  const reads = { get: 5, existsRegister: 1, listRegister: 1, sync: 2 };
  const writes = {
    set: 4,
    cas: 3,
    createRegister: 2,
    deleteRegister: 2,
    multiGuess: 1,
    belowRegister: 1,
  };
  return { keys, weights: { ...reads, ...writes }, prepare: registers(1) };
}
