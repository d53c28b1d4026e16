/**
 * What operators do with the files of their servers, as runbooks and scripts describe it. Each
 * procedure chooses its hosts and its details at random, and tells the installation what the files
 * really hold afterwards. None is written for a known fault: the oracle judges whatever results.
 */
import { ensembleIdIn } from "../../src/server/persistence/snapshot/snapshot-format.ts";
import { EMPTY, includes } from "./history.ts";
import { type Copy, type Installation, required, STANDALONE } from "./installation.ts";
import { NOTHING, Violation } from "./oracle.ts";
import type { CopiedFile, FileName, Host, Members } from "./site.ts";

export interface Procedure {
  readonly name: string;
  /** How often it is chosen, compared with the others. */
  readonly weight: number;
  /** Whether it uses our commands or follows our advice, which Apache ZooKeeper does not have. */
  readonly needsCommands?: true;
  /** Whether servers lose their data by it, or get older data. Running alone is a mistake too. */
  readonly isMistake?: true;
  /** Whether it can be done now; by default, always. */
  isPossible?(installation: Installation): boolean;
  run(installation: Installation): Promise<void>;
}

// ---- choices

/** The files that people know of, from all of them down to the two kinds that hold the data. */
const SELECTIONS = {
  "all files": /./,
  "snapshots, logs and epoch files": /^(snapshot\.|log\.|currentEpoch$|acceptedEpoch$)/,
  "snapshots and logs": /^(snapshot\.|log\.)/,
} as const;
type Selection = keyof typeof SELECTIONS;

const isSelected = (selection: Selection) => (file: FileName) =>
  SELECTIONS[selection].test(file.name);

const isEpochFile = ({ name }: FileName): boolean => name.includes("Epoch");

function anySelection({ random }: Installation): Selection {
  return random.pick(["all files", ...(Object.keys(SELECTIONS) as Selection[])]);
}

/** One member, some, or all. */
function someMembers({ random, members }: Installation): Host[] {
  return random.shuffled(members).slice(0, random.pick([1, 1, 1, 2, 2, members.length]));
}

/** For routine work, which scripts do on every host. */
function usuallyAllMembers(installation: Installation): readonly Host[] {
  return installation.random.chance(0.7) ? installation.members : someMembers(installation);
}

const ids = (hosts: readonly Host[]): string => hosts.map(({ id }) => id).join(", ");

const isWorking = ({ workingMembers }: Installation): boolean => workingMembers.length > 0;
const isStandalone = ({ members }: Installation): boolean => members.length === 1;
const isAtRest = ({ workingMembers, members }: Installation): boolean =>
  workingMembers.length === members.length;

const zxidOf = ({ name }: FileName): number => Number.parseInt(name.split(".")[1]!, 16);

/** The logs or the snapshots of a host, oldest first. */
function numbered(host: Host, prefix: "log." | "snapshot."): FileName[] {
  const files = host.files().filter(({ name }) => name.startsWith(prefix));
  return files.sort((a, b) => zxidOf(a) - zxidOf(b));
}

function readAll(host: Host, files: readonly FileName[]): CopiedFile[] {
  return files.flatMap((file) => {
    const bytes = host.read(file);
    return bytes === null ? [] : [{ ...file, bytes }];
  });
}

// ---- making copies

/** Copies the files of a working member, while clients write unless it is stopped for that. */
async function takeCopy(installation: Installation): Promise<Copy> {
  const { random } = installation;
  const host = random.pick(installation.workingMembers);
  const ways = ["cp", "tar", "tar", "volume snapshots", "zoetrope backup"] as const;
  const by = random.pick(installation.usesCommands ? ways : ways.slice(0, -1));
  installation.note(`copy ${host.id} by ${by}`);

  if (!installation.isQuiet) await installation.write(1);
  const before = installation.contentOf(host);
  const files: CopiedFile[] = [];

  if (by === "zoetrope backup") {
    files.push(...(await installation.commands.backup(host)));
  } else if (by === "cp") {
    await installation.stop([host]);
    files.push(...readAll(host, host.files()));
    host.start(installation.config);
    await installation.untilSettled(installation.members);
  } else if (by === "tar") {
    // tar lists the directory first, and then reads one file after the other.
    const listed = random.shuffled(host.files());
    while (listed.length > 0) {
      files.push(...readAll(host, listed.splice(0, random.int(1, 6))));
      await installation.meanwhile(1);
    }
  } else {
    for (const area of random.shuffled(["snap", "log"])) {
      const volume = host.files().filter((file) => file.area === area);
      files.push(...readAll(host, volume));
      await installation.meanwhile(2);
    }
  }

  const { atMost } = installation.contentOf(host);
  const copy = { by, files, content: { ...before, atMost } };
  installation.copies.push(copy);

  // It takes a while until the copy is used.
  await installation.meanwhile(0);
  return copy;
}

/** Puts some files of a copy onto a stopped host, in place of its own. */
function putCopy(
  installation: Installation,
  host: Host,
  { files, content, by }: Copy,
  selection: Selection,
): void {
  const before = installation.contentOf(host);

  // Some runbooks empty the directory, and others remove only what they replace.
  const leavesOthers = selection === "snapshots and logs" && installation.random.chance(0.4);
  for (const file of host.files()) {
    if (!leavesOthers || isSelected(selection)(file)) host.remove(file);
  }

  const isVolume = by === "volume snapshots" && selection === "all files";
  for (const file of files.filter(isSelected(selection))) {
    if (isVolume) {
      host.overwrite(file);
    } else {
      host.put(file);
    }
  }

  // Without the file that says so, only a history in its first epoch shows that it has run alone.
  const isMarked = selection === "all files" && by === "cp";
  const hasNeverBeenMember = content.hasRunAlone && content.ensemble === null;
  let kind: typeof content.kind =
    isMarked || (hasNeverBeenMember && !leavesOthers) ? "committed" : "unmarked";

  // The epoch files that stay behind may contradict the log of another ensemble, or a later one.
  // An ensemble of one has had later epochs, even if it has changed no node.
  const hasLedItself = content.voters.length === 1;
  const fitsEpochFiles =
    !hasLedItself &&
    before.ensemble === content.ensemble &&
    includes(before.atLeast, content.atMost);
  if (leavesOthers && !fitsEpochFiles) kind = "damaged";

  // The voters are named in the file currentEpoch.
  const keptVoters = leavesOthers ? before.voters : [];
  const voters = selection === "snapshots and logs" ? keptVoters : content.voters;
  const hasRunAlone = content.hasRunAlone || (hasLedItself && voters.length !== 1);

  // A standalone server does not write the id of its former ensemble into its snapshots.
  const lacksIdFile = content.hasRunAlone && selection !== "all files" && !leavesOthers;
  const ensemble = lacksIdFile && !hasIdInSnapshot(host) ? null : content.ensemble;

  // With the epoch files of another history, it does not vote like a copy of its original.
  const line = kind === "damaged" ? null : content.line;
  installation.touch(host, { ...content, kind, voters, hasRunAlone, ensemble, line });
}

function hasIdInSnapshot(host: Host): boolean {
  const [newest] = readAll(host, numbered(host, "snapshot.").slice(-1));
  return newest !== undefined && ensembleIdIn(newest.bytes) !== null;
}

const plainCopies = ({ copies }: Installation) =>
  copies.filter(({ by }) => by !== "zoetrope backup");

// ---- purging

/**
 * Lets stopped hosts lose all logs with their txns so far, as weeks of snapshots and purges do.
 * Each start takes a snapshot.
 */
async function forgetLogs(installation: Installation, hosts: readonly Host[], config: Members) {
  installation.note(`restart ${ids(hosts)}, and keep only the newest snapshot and its logs`);
  for (const host of hosts) host.start(config);
  await installation.untilSettled(hosts);
  await installation.site.sleep(1000);
  await installation.stop(hosts);

  for (const host of hosts) {
    const snapshots = numbered(host, "snapshot.");
    const newest = zxidOf(snapshots.at(-1)!);

    // The log that may continue the snapshot stays, unless the snapshot has all txns.
    const logs = numbered(host, "log.");
    const hasAllTxns = host.output.includes(`lastZxid=0x${newest.toString(16)}\n`);
    const needed = hasAllTxns
      ? logs.length
      : logs.findLastIndex((log) => zxidOf(log) <= newest + 1);
    const old = logs.slice(0, Math.max(0, needed));
    for (const file of [...snapshots.slice(0, -1), ...old]) host.remove(file);
  }
}

// ---- running a host by itself

/** Starts a host without any other server, lets clients use it, and stops it. */
async function runAlone(installation: Installation, host: Host): Promise<void> {
  const { random } = installation;
  const isEnsembleOfOne = installation.usesCommands && random.chance(0.25);
  const config = isEnsembleOfOne ? { voters: [host.id], observers: [] } : STANDALONE;
  const sessions = random.pick([1, 2, 12]);
  const changes = random.pick([0, 0, 1, 8]);
  installation.note(
    `run ${host.id} ${isEnsembleOfOne ? "as an ensemble of one" : "standalone"}, ` +
      `with ${sessions} sessions and ${changes} changes`,
  );

  installation.mistakes++;

  // A member does not run without the others, unless the operator insists.
  await installation.stop([host]);
  const before = installation.contentOf(host);
  if (host.files().length > 0) await installation.forceNewEnsemble(host, config);

  host.start(config);
  await installation.untilSettled([host]);
  const found = await installation.historyAt(host);
  if (found === null || typeof found === "string" || !includes(found, before.atLeast)) {
    throw new Violation(
      found === null ? "NoNeedlessRefusal" : "NoLostWrite",
      `host ${host.id} alone:\n${host.output}`,
    );
  }

  for (let count = 1; count < sessions; count++) await installation.historyAt(host);
  const written = await installation.writeTo([host], found, changes);
  await installation.stop([host]);
  if (installation.isForgetful && random.chance(0.6))
    await forgetLogs(installation, [host], config);

  // Members that have no leader find an ensemble of one, and may learn its changes. They are then
  // a part of that ensemble, and no longer of an intact majority.
  const leaderless = installation.workingMembers.length === 0 ? installation.members : [];
  for (const other of leaderless.filter(({ isRunning }) => isRunning && isEnsembleOfOne)) {
    const mayHaveFollowed = includes(written, installation.contentOf(other).atMost);
    if (mayHaveFollowed) installation.touch(other, { atMost: written });
  }

  const ensemble =
    before.ensemble ?? (isEnsembleOfOne ? -host.id - 10 * installation.steps.length : null);
  const isStillRestored = before.kind === "restored" && written === found && !isEnsembleOfOne;
  installation.touch(host, {
    ensemble,
    line: installation.newLine(),
    voters: config.voters,
    hasRunAlone: !isEnsembleOfOne,
    kind: isStillRestored ? "restored" : "committed",
  });
}

/** Restores a backup as the guide says for a test server, and starts it with a voter's zoo.cfg. */
async function restoreForTests(
  installation: Installation,
  host: Host,
  backup: Copy,
): Promise<void> {
  const { commands, config, members, site } = installation;
  if (config === STANDALONE) return;

  // Servers accept connections only from higher ids, so this is the voter that it could replace.
  const myid = Math.max(...config.voters);
  installation.note(`restore that copy to ${host.id} for tests, and start it as server ${myid}`);
  installation.wipe(host);
  required(await commands.restore(host, backup.files, { isSeparate: true }));

  const lostLeaders = () =>
    members.flatMap(({ output }) => output.match(/the leader is lost/g) ?? []).length;
  const lostBefore = lostLeaders();
  host.start({ ...config, myid });
  await site.sleep(3000);

  if ((await host.serves()) || lostLeaders() > lostBefore) {
    throw new Violation("TestsStayApart", `the test server on ${host.id} has disturbed production`);
  }

  await host.stop("SIGKILL");
  installation.wipe(host);
}

/** Starts a quorum with a copy of its earlier files, and lets clients write. */
async function goOnFromCopy(installation: Installation, hosts: readonly Host[], copy: Copy) {
  installation.note(`put copy ${installation.copies.indexOf(copy) + 1} onto ${ids(hosts)}`);
  installation.mistakes++;

  for (const host of hosts) {
    putCopy(installation, host, copy, "all files");
    host.start(installation.config);
  }
  await installation.untilSettled(hosts);
  await installation.writeTo(hosts, copy.content.atLeast, installation.random.pick([0, 1, 30]));

  const line = installation.newLine();
  for (const host of hosts) installation.touch(host, { line });
}

/**
 * One member misses writes, a second is down, and the third returns without its data. The first and
 * the third are a quorum, and must wait all the same.
 */
async function replaceDiskDuringOutage(installation: Installation): Promise<void> {
  const { random, members, config } = installation;
  const [behind, absent, emptied] = random.shuffled(members) as [Host, Host, Host];

  // A member that was just touched may not have served, and then knows nothing of the others.
  await installation.write(1);
  installation.note(`stop ${behind.id}, write, and stop the others`);
  await installation.stop([behind]);
  await installation.write(random.pick([1, 30]));
  await installation.stop(members);

  const keepsEpochFiles = random.chance(0.3);
  installation.note(`empty ${emptied.id}${keepsEpochFiles ? ", except for its epoch files" : ""}`);
  const epochFiles = readAll(emptied, emptied.files().filter(isEpochFile));
  installation.wipe(emptied);
  if (keepsEpochFiles) {
    for (const file of epochFiles) emptied.put(file);
    installation.touch(emptied, { kind: "damaged" });
  }

  const present = random.shuffled([behind, emptied]);
  installation.note(`start ${ids(present)}`);
  for (const host of present) {
    host.start(config);
    await installation.site.sleep(random.pick([0, 1000]));
  }
  await installation.untilSettled(present);

  if ((await behind.serves()) || (await emptied.serves())) {
    throw new Violation("EmptiedServerHasNoVote", `${ids(present)} serve without ${absent.id}`);
  }
  if (keepsEpochFiles) return;

  if (!emptied.output.includes("zoetrope force-new-ensemble")) {
    throw new Violation("AdviceHelps", `server ${emptied.id} names no command`);
  }
  if (random.chance(0.7)) return;

  installation.note(`give up ${absent.id}, as advised`);
  await installation.stop(present);
  installation.wipe(absent);
  required(await installation.forceNewEnsemble(behind, config));
  emptied.initialize();
  for (const host of present) host.start(config);
  await installation.untilSettled(present);

  if (!(await emptied.serves())) throw new Violation("AdviceHelps", `${ids(present)} do not serve`);
  await installation.bringUp();
}

// ---- the procedures

export const PROCEDURES: readonly Procedure[] = [
  {
    name: "write",
    weight: 3,
    isPossible: isWorking,
    async run(installation) {
      const isLarge = installation.random.chance(0.2);
      const changes = isLarge ? 3 : installation.random.pick([1, 5, 30]);
      installation.note(`write ${changes} ${isLarge ? "large " : ""}changes`);
      await installation.write(changes, { isLarge });
    },
  },
  {
    name: "restart",
    weight: 2,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = usuallyAllMembers(installation);
      const times = installation.random.pick([1, 2, 5, 5]);
      installation.note(`restart ${ids(hosts)} ${times} times, with writes in between`);

      for (let count = 0; count < times; count++) {
        await installation.stop(hosts);
        for (const host of hosts) host.start(installation.config);
        await installation.write(1);
      }
    },
  },
  {
    name: "purge by a cron job",
    weight: 2,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = usuallyAllMembers(installation);
      installation.note(`keep the newest three logs and snapshots of ${ids(hosts)}`);

      // A running server would notice a missing log, and write a snapshot.
      await installation.stop(hosts);
      for (const host of hosts) {
        const old = [numbered(host, "log."), numbered(host, "snapshot.")].flatMap((files) =>
          files.slice(0, -3),
        );
        for (const file of old) host.remove(file);
      }
    },
  },
  {
    name: "zoetrope purge",
    weight: 1,
    needsCommands: true,
    isPossible: isAtRest,
    async run(installation) {
      for (const host of someMembers(installation)) {
        installation.note(`purge ${host.id}`);
        required(await installation.commands.purge(host));
      }
    },
  },
  {
    name: "link",
    weight: 1,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = someMembers(installation);
      const selection = anySelection(installation);
      installation.note(`replace ${selection} of ${ids(hosts)} by symbolic links`);

      await installation.stop(hosts);
      for (const host of hosts) {
        for (const file of host.files().filter(isSelected(selection))) host.link(file);
      }
    },
  },
  {
    name: "back up",
    weight: 3,
    isPossible: isAtRest,
    async run(installation) {
      await takeCopy(installation);
    },
  },
  {
    name: "put a copy back",
    isMistake: true,
    weight: 4,
    isPossible: (installation) => plainCopies(installation).length > 0,
    async run(installation) {
      const hosts = someMembers(installation);
      const copy = installation.random.pick(plainCopies(installation));
      const selection = anySelection(installation);
      const number = installation.copies.indexOf(copy) + 1;
      installation.note(`put ${selection} of copy ${number} onto ${ids(hosts)}`);

      await installation.stop(hosts);
      for (const host of hosts) putCopy(installation, host, copy, selection);
    },
  },
  {
    name: "zoetrope restore",
    isMistake: true,
    weight: 3,
    needsCommands: true,
    isPossible: ({ copies }) => copies.length > 0,
    async run(installation) {
      const hosts = someMembers(installation);
      const copy = installation.random.pick(installation.copies);
      installation.note(`restore copy ${installation.copies.indexOf(copy) + 1} to ${ids(hosts)}`);

      // This takes longer than a leader goes on without its followers.
      await installation.stop(hosts);
      await installation.site.sleep(2500);

      for (const host of hosts) {
        installation.wipe(host);
        required(await installation.commands.restore(host, copy.files));

        const { atLeast, atMost } = copy.content;
        installation.touch(host, {
          ...NOTHING,
          atLeast,
          atMost,
          kind: "restored",
        });
      }
    },
  },
  {
    name: "move to another disk",
    weight: 2,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = someMembers(installation);
      const selection = anySelection(installation);
      installation.note(`move ${selection} of ${ids(hosts)}`);

      await installation.stop(installation.random.chance(0.5) ? installation.members : hosts);
      for (const host of hosts) {
        const content = installation.contentOf(host);
        const copy = { by: "cp", files: readAll(host, host.files()), content } as const;
        putCopy(installation, host, copy, selection);

        // The host has all its data, so it is still one of the intact majority.
        if (installation.contentOf(host).kind !== "damaged") installation.trust(host);
      }
    },
  },
  {
    name: "replace a disk",
    isMistake: true,
    weight: 1,
    isPossible: (installation) => !isStandalone(installation),
    async run(installation) {
      const hosts = someMembers(installation).slice(0, 2);
      installation.note(`empty the directories of ${ids(hosts)}`);

      await installation.stop(hosts);
      for (const host of hosts) installation.wipe(host);
    },
  },
  {
    name: "replace a disk during an outage",
    isMistake: true,
    weight: 3,
    needsCommands: true,
    isPossible: (installation) =>
      installation.isForgetful && isAtRest(installation) && installation.members.length === 3,
    run: replaceDiskDuringOutage,
  },
  {
    name: "remove the files of a running server",
    weight: 1,
    needsCommands: true,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = someMembers(installation);
      const selection = anySelection(installation);
      installation.note(`remove ${selection} of ${ids(hosts)} while they run, and stop them later`);

      for (const host of hosts) {
        for (const file of host.files().filter(isSelected(selection))) host.remove(file);
      }
      await installation.site.sleep(2500);
      await installation.stop(hosts);
    },
  },
  {
    name: "damage",
    isMistake: true,
    weight: 1,
    needsCommands: true,
    isPossible: isAtRest,
    async run(installation) {
      const hosts = someMembers(installation);
      installation.note(`flip a bit in the newest log of ${ids(hosts)}`);
      await installation.write(4);
      await installation.stop(hosts);

      for (const host of hosts) {
        const [log] = readAll(host, numbered(host, "log.").slice(-1));
        const end = log!.bytes.findLastIndex((byte) => byte !== 0);
        log!.bytes[installation.random.int(Math.max(16, end - 300), end)]! ^= 4;
        host.overwrite(log!);

        const knowsOf = installation.contentOf(host).atLeast;
        installation.touch(host, { atLeast: EMPTY, knowsOf, kind: "damaged" });
      }

      // An outage that damages one server may bring the others back with older volumes.
      const others = installation.members.filter((host) => !hosts.includes(host));
      const copy = plainCopies(installation).at(-1);
      if (others.length < 2 || copy === undefined) return;

      installation.note(`put the last copy onto ${ids(others)}`);
      await installation.stop(others);
      for (const host of others) putCopy(installation, host, copy, "all files");
    },
  },
  {
    name: "run a member alone",
    weight: 2,
    isPossible: (installation) => !isStandalone(installation),
    async run(installation) {
      const host = installation.random.pick(installation.members);
      if (installation.contentOf(host).kind !== "damaged") await runAlone(installation, host);
    },
  },
  {
    name: "go on without a member",
    weight: 8,
    isPossible: (installation) =>
      installation.isForgetful && isAtRest(installation) && installation.members.length === 3,
    async run(installation) {
      const { random, members, config } = installation;
      const [absent, ...others] = random.shuffled(members) as [Host, ...Host[]];
      installation.note(`stop all, and go on without ${absent.id}`);
      await installation.stop(members);

      // The two sides never meet, so they choose the same epochs.
      if (random.chance(0.5)) await runAlone(installation, absent);

      const { ensemble, voters } = installation.contentOf(others[0]!);
      const copy = installation.copies.findLast(
        ({ by, content }) =>
          by === "cp" && content.ensemble === ensemble && String(content.voters) === String(voters),
      );
      if (copy !== undefined && random.chance(0.5)) {
        await goOnFromCopy(installation, others, copy);
      } else {
        for (const host of others) host.start(config);
        await installation.write(random.pick([0, 1, 30]));
      }

      await installation.stop(others);
      await forgetLogs(installation, others, config);
    },
  },
  {
    name: "clone to a test host",
    weight: 1,
    isPossible: isAtRest,
    async run(installation) {
      const host = installation.random.pick(installation.spareHosts);
      const original = await takeCopy(installation);
      if (original.by === "zoetrope backup") return restoreForTests(installation, host, original);

      installation.note(`put that copy onto ${host.id}`);
      installation.wipe(host);
      putCopy(installation, host, original, "all files");
      await runAlone(installation, host);

      // Its files may later be taken for a backup of the original.
      installation.note(`copy ${host.id} by cp`);
      const files = readAll(host, host.files());
      installation.copies.push({ by: "cp", files, content: installation.contentOf(host) });
    },
  },
  {
    name: "zoetrope salvage",
    weight: 1,
    needsCommands: true,
    isPossible: (installation) =>
      installation.members.every((host) => installation.contentOf(host).kind !== "damaged"),
    run: (installation) => installation.salvage(),
  },
  {
    name: "salvage one member",
    isMistake: true,
    weight: 1,
    needsCommands: true,
    isPossible: (installation) => isAtRest(installation) && !isStandalone(installation),
    async run(installation) {
      const host = installation.random.pick(installation.members);
      installation.note(`salvage only ${host.id}`);
      await installation.stop([host]);

      if ((await installation.commands.salvage([host])).isDone) {
        installation.touch(host, {
          ensemble: null,
          line: null,
          kind: "restored",
        });
      }
      await installation.write(2);
    },
  },
  {
    name: "grow",
    weight: 8,
    isPossible: (installation) => isStandalone(installation) && isAtRest(installation),
    async run(installation) {
      const { random, members } = installation;
      const added = random.shuffled(installation.spareHosts).slice(0, 2);

      for (const host of added) {
        installation.note(`prepare ${host.id}`);
        installation.wipe(host);

        const copy = random.chance(0.6) ? await takeCopy(installation) : null;
        if (copy !== null && copy.by !== "zoetrope backup") {
          const selection = anySelection(installation);
          installation.note(`put ${selection} of that copy onto ${host.id}`);
          putCopy(installation, host, copy, selection);
        }

        // A package starts a standalone server when it is installed, and people try it out.
        const isUsable = installation.contentOf(host).kind !== "damaged";
        if (isUsable && random.chance(0.5)) await runAlone(installation, host);
        await installation.meanwhile(random.pick([0, 3]), { isLarge: random.chance(0.4) });
      }

      installation.note(`grow ${ids(members)} onto ${ids(added)}`);
      await installation.stop(members);
      installation.configure([...members, ...added]);
    },
  },
  {
    name: "shrink",
    weight: 1,
    isPossible: (installation) => !isStandalone(installation) && isAtRest(installation),
    async run(installation) {
      const host = installation.random.pick(installation.members);
      installation.note(`shrink to ${host.id}`);

      await installation.stop(installation.members);
      installation.configure([host]);
      required(await installation.forceNewEnsemble(host, STANDALONE));
    },
  },
  {
    name: "move to new hosts",
    weight: 1,
    isPossible: (installation) => !isStandalone(installation) && isAtRest(installation),
    async run(installation) {
      const { members: old, spareHosts: added } = installation;
      installation.note(`let ${ids(added)} observe ${ids(old)}`);
      await installation.stop(old);
      for (const host of added) installation.wipe(host);
      installation.configure(old, added);
      await installation.bringUp();
      await installation.write(2);

      installation.note(`make ${ids(added)} the voters`);
      await installation.stop(installation.members);
      installation.configure(added);
      for (const host of added) {
        required(await installation.forceNewEnsemble(host, installation.config));
      }
    },
  },
];
