/** Faults of disks: slow, failing or full. */

import { cpSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { execaSync } from "execa";
import { fillDisk, freeDisk } from "../cluster/disk/fill-disk.ts";
import { injectIntoSyncs, straceLacks } from "../cluster/disk/strace.ts";
import type { ServerProcess } from "../cluster/server-process.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const needsStrace = (): string | null => straceLacks();

async function slowSyncs(context: NemesisContext, members: readonly ServerProcess[], holdMs: number): Promise<void> {
  const delayMs = context.random.int(100, 400);
  const lifts: (() => Promise<void>)[] = [];
  await context.fault(ids(members), `every write to the disk of ${named(members)} takes ${delayMs} ms more`, {
    inject: async () => {
      for (const member of members) {
        if (member.healthy) lifts.push((await injectIntoSyncs(member, `delay_enter=${delayMs * 1000}`)).lift);
      }
    },
    during: () => context.hold(holdMs),
    heal: () => Promise.all(lifts.map((lift) => lift())),
  });
}

const slowFollower: Nemesis = {
  name: "slow-disk-follower",
  about: "a follower's disk is slow",
  kind: "process",
  lacks: needsStrace,
  strike: async (context, holdMs) => slowSyncs(context, [await context.follower()], holdMs),
};

const slowLeader: Nemesis = {
  name: "slow-disk-leader",
  about: "the leader's disk is slow",
  kind: "process",
  lacks: needsStrace,
  strike: async (context, holdMs) => slowSyncs(context, [await context.leader()], holdMs),
};

const slowMajority: Nemesis = {
  name: "slow-disk-majority",
  about: "more than half of the disks are slow, and so is every write",
  kind: "process",
  lacks: needsStrace,
  strike: (context, holdMs) => {
    const members = context.random.shuffled(context.cluster.servers).slice(0, context.cluster.quorum);
    return slowSyncs(context, members, holdMs);
  },
};

const failingSync: Nemesis = {
  name: "fsync-error",
  about: "writes and syncs fail on one server, which must not acknowledge the affected txns",
  kind: "process",
  lacks: needsStrace,
  strike: async (context, holdMs) => {
    const member = context.random.chance(0.5) ? await context.leader() : await context.follower();
    if (!member.healthy) return;
    let lift: () => Promise<void> = async () => {};
    await context.fault([member.id], `the disk of server ${member.id} fails with EIO`, {
      inject: async () => {
        member.excused = "its disk fails";
        member.heldDown = true;
        lift = (await injectIntoSyncs(member, "error=EIO")).lift;
      },
      during: () => context.hold(holdMs),
      heal: async () => {
        await lift();
        member.excused = null;
        startAll([member]);
      },
    });
  },
};

/** Size of the file system that contains one server's data. */
const SMALL_DISK = "64m";
/** Servers whose files are on a small file system of their own. */
const onSmallDisk = new WeakSet<ServerProcess>();

const fullDisk: Nemesis = {
  name: "full-disk",
  about: "one server's disk is full",
  kind: "process",
  lacks: () => {
    if (process.platform !== "linux") return "a small file system is mounted with Linux's tmpfs";
    return process.getuid?.() === 0 ? null : "mounting a small file system takes root";
  },
  prepare: async (members, random) => {
    const member = random.pick(members);
    mkdirSync(member.filesDir, { recursive: true });
    const mount = ["-t", "tmpfs", "-o", `size=${SMALL_DISK}`, "zoetrope-faults", member.filesDir];
    execaSync("mount", mount);
    onSmallDisk.add(member);
  },
  cleanUp: async (members) => {
    for (const member of members.filter((one) => onSmallDisk.has(one))) {
      // The files are copied to the run folder before the file system is removed.
      const copy = `${member.filesDir}.copy`;
      freeDisk(member.filesDir);
      cpSync(member.filesDir, copy, { recursive: true });
      execaSync("umount", [member.filesDir], { reject: false });
      rmSync(member.filesDir, { recursive: true, force: true });
      renameSync(copy, member.filesDir);
      onSmallDisk.delete(member);
    }
  },
  strike: async (context, holdMs) => {
    const member = context.cluster.servers.find((one) => onSmallDisk.has(one));
    if (member === undefined) throw new Error("No server has a small disk");
    await context.fault([member.id], `the disk of server ${member.id} is full`, {
      inject: () => {
        member.excused = "its disk is full";
        fillDisk(member.filesDir);
      },
      during: () => context.hold(holdMs),
      heal: () => {
        freeDisk(member.filesDir);
        member.excused = null;
        if (!member.running) startAll([member]);
      },
    });
  },
};

export const DISK_NEMESES: readonly Nemesis[] = [slowFollower, slowLeader, slowMajority, failingSync, fullDisk];
