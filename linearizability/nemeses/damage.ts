/**
 * Nemeses (kinds of injected faults) that damage or remove the files of a server.
 *
 * "bit-rot" does only damage that a server can notice and repair, so it may overlap other faults.
 * The other nemeses can make a server forget what it has acknowledged, for example by emptying its
 * directory. They are `exclusive`: no other fault is injected until that server has caught up.
 */

import type { DataFiles, Machine, Testbed } from "../../harness/processes/testbed.ts";
import { COMMIT_MARK_FILE, parseCommitMark } from "../../src/server/persistence/commit-mark.ts";
import { ACCEPTED_COPY } from "../../src/server/persistence/epoch-files.ts";
import { LOG_HEADER_BYTES, RecordScanner } from "../../src/server/persistence/log/log-format.ts";
import type { Random } from "../../src/testing/random.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** If a damaged Apache server does not serve within this time, it gets an empty directory. */
const APACHE_START_MS = 8000;
const SYNCED_WITHIN_MS = 30_000;

/** `Machine.mayExitBecause` of a server whose damage may be of a kind that it cannot notice. */
export const MAY_NOT_NOTICE = "its files are damaged";

const NEEDS_OTHERS =
  "it needs enough servers that the others form a quorum without the affected one";

/** Changes the files of a server. Returns a description, or null if there is nothing to damage. */
type Damage = (files: DataFiles, random: Random) => string | null;

/** Kills a server, damages its files, starts it, and waits until all servers serve again. */
async function injectDamage(context: NemesisContext, kind: string, damage: Damage): Promise<void> {
  const member = await context.victim(0.4);
  const files = context.cluster.disks.files(member);

  // All other servers must have all data before this one loses any.
  if (!(await untilAllServeOrTimeout(context, SYNCED_WITHIN_MS))) return;

  let done: string | null = null;
  await context.fault([member.id], `${kind} of server ${member.id} while it is down`, {
    inject: async () => {
      member.heldDown = true;
      member.mayExitBecause = MAY_NOT_NOTICE;
      await member.kill();
      done = damage(files, context.random);
    },
    during: async () => {
      context.point([member.id], `server ${member.id}: ${done ?? "nothing to damage"}`);
      await context.hold(context.random.int(100, 1500));
      member.start();
      if (context.cluster.repairsItself || (await serves(context, member, APACHE_START_MS))) return;

      // Apache ZooKeeper refuses to start with these files, and the operator replaces them by an
      // empty directory.
      context.point(
        [member.id],
        `server ${member.id} does not start on its files, and gets an empty directory`,
      );
      await member.kill();
      setAside(files);
    },
    heal: async () => {
      member.mayExitBecause = null;
      startAll([member]);
      // Another fault may keep a server away. The next damage waits again before it begins.
      await untilAllServeOrTimeout(context, SYNCED_WITHIN_MS);
    },
  });
}

/**
 * Waits until all servers serve under a single leader. A deposed leader serves for a while too, but
 * lacks what the others have committed since.
 */
async function untilAllServeOrTimeout(
  context: NemesisContext,
  timeoutMs: number,
): Promise<boolean> {
  const { cluster } = context;
  const untilMs = cluster.time.nowMs() + timeoutMs;

  while (cluster.time.nowMs() < untilMs) {
    const allServe = await cluster.serves(timeoutMs).then(
      () => true,
      () => false,
    );
    const leaders = cluster.servers.filter((member) => cluster.role(member) === "leading");
    if (allServe && leaders.length === 1) return true;

    await cluster.time.sleep(100);
  }
  return false;
}

/** Waits until this server serves. Returns false if it ends, or the time or the run is over. */
async function serves(
  context: NemesisContext,
  member: Machine,
  timeoutMs: number,
): Promise<boolean> {
  const { time } = context.cluster;
  const untilMs = time.nowMs() + timeoutMs;
  while (member.running && time.nowMs() < untilMs && !context.over) {
    if ((await context.cluster.lastZxid(member)) !== null) return true;
    await context.hold(100);
  }
  return false;
}

/** Empties the directory of a stopped server, and keeps a copy for the checker. */
function setAside(files: DataFiles): void {
  files.keep(files.names());
  for (const name of files.names()) files.remove(name);
}

// ---- kinds of damage

/** The names of the logs or of the snapshots, sorted by zxid, newest last. */
function namesOf(files: DataFiles, prefix: string): string[] {
  const zxid = (name: string) => Number.parseInt(name.slice(prefix.length), 16);
  return files
    .names()
    .filter((name) => name.startsWith(prefix) && !Number.isNaN(zxid(name)))
    .sort((a, b) => zxid(a) - zxid(b));
}

/** The length of a log without the zeros with which it is preallocated. */
function lengthOf(bytes: Buffer): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

/** Flips a random bit of one byte. */
function flip(bytes: Buffer, at: number, random: Random): void {
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random.int(0, 7));
}

/**
 * Lets `change` damage the last `span` bytes of a log's records, and describe what it did. Returns
 * null if the log has no records.
 */
function inTail(
  files: DataFiles,
  file: string,
  span: number,
  change: (bytes: Buffer, from: number, end: number) => string,
): string | null {
  const bytes = files.read(file);
  const end = lengthOf(bytes);
  if (end <= 32) return null;

  const description = change(bytes, Math.max(LOG_HEADER_BYTES, end - span), end);
  files.write(file, bytes);
  return `${description} in ${file}`;
}

const damagedLogTail: Damage = (files, random) => {
  const file = namesOf(files, "log.").at(-1);
  if (file === undefined) return null;
  files.keep([file]);

  switch (random.pick(["flip", "truncate", "zero"])) {
    case "flip":
      return inTail(files, file, 400, (bytes, from, end) => {
        const at = random.int(from, end - 1);
        flip(bytes, at, random);
        return `a bit flipped at byte ${at}, ${end - at} before the end of the records,`;
      });
    case "zero":
      return inTail(files, file, random.int(1, 600), (bytes, from, end) => {
        bytes.fill(0, from, end);
        return `the last ${end - from} bytes of the records zeroed`;
      });
    default: {
      const end = lengthOf(files.read(file));
      const length = Math.max(0, end - random.int(1, 600));
      files.write(file, files.read(file).subarray(0, length));
      return `the log cut to ${length} of ${end} bytes`;
    }
  }
};

const damagedLogMiddle: Damage = (files, random) => {
  const logs = namesOf(files, "log.");
  if (logs.length === 0) return null;
  const file = random.pick(logs);
  files.keep([file]);
  return inTail(files, file, Number.MAX_SAFE_INTEGER, (bytes, from, end) => {
    const at = random.int(from, end - 1);
    flip(bytes, at, random);
    return `a bit flipped at byte ${at} of ${end}`;
  });
};

/** Removes a log, but never the newest one, whose loss can look like a crash. */
const lostLog: Damage = (files, random) => {
  const logs = namesOf(files, "log.").slice(0, -1);
  if (logs.length === 0) return null;
  const file = random.pick(logs);
  files.keep([file]);
  files.remove(file);
  return `${file} removed`;
};

const damagedSnapshot: Damage = (files, random) => {
  const file = namesOf(files, "snapshot.").at(-1);
  if (file === undefined) return null;
  const bytes = files.read(file);
  if (bytes.length === 0) return null;

  if (random.chance(0.5)) {
    files.write(file, bytes.subarray(0, random.int(0, bytes.length - 1)));
    return `${file} cut`;
  }

  const at = random.int(0, bytes.length - 1);
  flip(bytes, at, random);
  files.write(file, bytes);
  return `a bit flipped at byte ${at} of ${file}`;
};

const damagedEpoch: Damage = (files, random) => {
  const file = random.pick(["currentEpoch", "acceptedEpoch"]);
  if (!files.names().includes(file)) return null;

  const text = random.pick(["", "x", "-7", "\0\0"]);
  if (random.chance(0.3)) {
    files.remove(file);
    return `${file} removed`;
  }
  files.write(file, Buffer.from(text));
  return `${file} reads ${JSON.stringify(text)}`;
};

const wiped: Damage = (files) => {
  setAside(files);
  return "its data directory emptied";
};

/** Erases the end of the newest log, from a txn on that the server knows to be committed. */
const erasedLogEnd: Damage = (files, random) => {
  const file = namesOf(files, "log.").at(-1);
  if (file === undefined || !files.names().includes(COMMIT_MARK_FILE)) return null;
  const committed = parseCommitMark(files.read(COMMIT_MARK_FILE));
  const bytes = files.read(file);

  const scanner = new RecordScanner(bytes.length);
  scanner.reset(bytes, LOG_HEADER_BYTES);
  const starts: number[] = [];
  while (scanner.next() && scanner.zxid <= committed) starts.push(scanner.recordAt);
  if (starts.length === 0) return null;

  // A snapshot that reaches the mark hides the loss of later txns from every server. These may
  // stand behind earlier damage, where the scanner has stopped.
  const hasLaterTxns = scanner.zxid > committed || lengthOf(bytes) > scanner.offset;
  const inSnapshot = Number.parseInt(namesOf(files, "snapshot.").at(-1)?.split(".")[1] ?? "0", 16);
  if (inSnapshot >= committed && hasLaterTxns) return null;

  // A power failure must not take that knowledge away before the server has seen the damage.
  files.write(COMMIT_MARK_FILE, files.read(COMMIT_MARK_FILE));
  const from = random.pick(starts.slice(-3)) + random.pick([0, 5, 30]);
  files.keep([file]);
  files.write(file, random.chance(0.5) ? bytes.subarray(0, from) : bytes.fill(0, from));
  return `${file} erased from byte ${from} on`;
};

/**
 * Makes an epoch file unreadable. A server does not start if both copies of its acceptedEpoch are
 * lost, so one copy is damaged only while both are whole.
 */
const unreadableEpoch: Damage = (files, random) => {
  const copies = ["acceptedEpoch", ACCEPTED_COPY];
  const [first, second] = copies.map((file) =>
    files.names().includes(file) ? files.read(file).toString() : "",
  );
  const areBothWhole = first === second && /^\d+$/.test(first!);

  const file = random.pick(["currentEpoch", ...(areBothWhole ? copies : [])]);

  if (!files.names().includes(file)) return null;
  const text = random.pick(["", "x", "\0\0"]);
  files.write(file, Buffer.from(text));
  return `${file} reads ${JSON.stringify(text)}`;
};

/** Does some damage that a server must notice before it matters, and describes it. */
export function noticedDamage(files: DataFiles, random: Random, isRunning: boolean): string {
  const anyTime = [damagedLogMiddle, lostLog, damagedSnapshot, unreadableEpoch];
  return (
    random.pick(isRunning ? anyTime : [...anyTime, erasedLogEnd])(files, random) ??
    "nothing to damage"
  );
}

/**
 * The servers whose disks are bad in this run. Damage can stay unnoticed for long, so they are
 * always the same.
 */
const fragile = new WeakMap<Testbed, readonly Machine[]>();

/** Damages a file of one server of a fixed minority, which must repair itself. */
export const BIT_ROT: Nemesis = {
  name: "bit-rot",
  about:
    "any file of a fixed minority is corrupted, while the server runs or is down, " +
    "and no operator intervenes",
  kind: "process",
  lacks: ({ kind, servers }) => {
    if (kind !== "zoetrope") return "it needs servers that repair themselves";
    return servers < 3 ? NEEDS_OTHERS : null;
  },
  prepare: (cluster, random) => {
    const { servers, voters, quorum } = cluster;
    const observers = servers.filter((server) => !voters.includes(server));
    fragile.set(cluster, [...random.shuffled(voters).slice(quorum), ...observers]);
  },
  injectFault: async (context, holdMs) => {
    const { cluster, random } = context;
    const member = random.pick(fragile.get(cluster)!);
    const files = cluster.disks.files(member);

    // The file is read and written as a whole, so the server must not write to it meanwhile.
    const isPaused = member.healthy && random.chance(0.3);

    await context.fault(
      [member.id],
      `files of server ${member.id} while it ${isPaused ? "runs" : "is down"}`,
      {
        inject: async () => {
          if (isPaused) {
            member.pause();
          } else {
            member.heldDown = true;
            await member.kill();
          }
          await context.hold(20);
          if (!member.healthy) {
            context.point(
              [member.id],
              `server ${member.id}: ${noticedDamage(files, random, member.running)}`,
            );
          }
        },
        during: async () => (isPaused ? undefined : context.hold(holdMs)),
        heal: () => (isPaused ? member.resume() : startAll([member])),
      },
    );
  },
};

/** Makes an exclusive nemesis of a damage. `kind` names the damaged files in the history. */
function nemesis(name: string, about: string, kind: string, damage: Damage): Nemesis {
  const lacks: Nemesis["lacks"] = ({ servers }) => (servers < 3 ? NEEDS_OTHERS : null);
  return {
    name,
    about,
    kind: "process",
    exclusive: true,
    lacks,
    injectFault: (context) => injectDamage(context, kind, damage),
  };
}

export const DAMAGE_NEMESES: readonly Nemesis[] = [
  nemesis(
    "corrupt-log-tail",
    "the end of a server's log is corrupted while it is down",
    "log tail",
    damagedLogTail,
  ),
  nemesis(
    "corrupt-log",
    "a bit somewhere in a server's logs flips while it is down",
    "log",
    damagedLogMiddle,
  ),
  nemesis(
    "corrupt-snapshot",
    "a server's newest snapshot is corrupted while it is down",
    "snapshot",
    damagedSnapshot,
  ),
  nemesis(
    "corrupt-epoch",
    "a server's epoch file is corrupted while it is down",
    "epoch file",
    damagedEpoch,
  ),
  nemesis("wipe", "a server restarts with an empty data directory", "data directory", wiped),
  BIT_ROT,
];
