/**
 * Power failures: all servers are killed at once, and data that was written but not synced is lost, as with a page
 * cache. After a plain kill -9, the kernel still writes this data, so a server that acknowledges before it syncs would
 * not be noticed.
 */
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../src/testing/random.ts";
import { killTraced, noteWrites, straceLacks } from "../cluster/disk/strace.ts";
import { type UnsyncedWrite, unsyncedWrites } from "../cluster/disk/unsynced.ts";
import type { ServerProcess } from "../cluster/server-process.ts";
import { ids, type Nemesis, type NemesisContext, named } from "./nemesis.ts";
import { startAll } from "./processes.ts";

const NOTES = "writes.strace";

function notesOf(member: ServerProcess): string {
  return join(member.directory, NOTES);
}

async function powerFailure(context: NemesisContext, members: readonly ServerProcess[], holdMs: number): Promise<void> {
  await context.fault(ids(members), `power failure at ${named(members)}`, {
    inject: async () => {
      for (const member of members) member.heldDown = true;
      await Promise.all(members.map(killTraced));
      for (const member of members) context.point([member.id], lose(member, context.random));
    },
    during: () => context.hold(holdMs),
    heal: () => startAll(members),
  });
}

/** Keeps a random prefix of the unsynced writes and a part of the next one; the rest is undone. */
function lose(member: ServerProcess, random: Random): string {
  const notes = existsSync(notesOf(member)) ? readFileSync(notesOf(member), "latin1") : "";
  const writes = unsyncedWrites(notes).filter(({ file }) => file.startsWith(member.filesDir) && existsSync(file));
  // The restarted server gets a new record.
  writeFileSync(notesOf(member), "");
  const kept = random.int(0, writes.length);
  let lost = 0;
  for (const [index, write] of writes.entries()) {
    if (index < kept) continue;
    const survives = index === kept ? random.int(0, write.length) : 0;
    blank(write, survives);
    lost += write.length - survives;
  }
  const unsynced = writes.reduce((sum, { length }) => sum + length, 0);
  return `server ${member.id} loses ${lost} of ${unsynced} bytes that were not synced (${writes.length} writes)`;
}

function blank({ file, offset, length }: UnsyncedWrite, survives: number): void {
  const descriptor = openSync(file, "r+");
  try {
    writeSync(descriptor, Buffer.alloc(length - survives), 0, length - survives, offset + survives);
  } finally {
    closeSync(descriptor);
  }
}

async function watchWrites(members: readonly ServerProcess[]): Promise<void> {
  for (const member of members) {
    rmSync(notesOf(member), { force: true });
    member.wrap = (launch) => noteWrites(launch, notesOf(member));
  }
}

async function forget(members: readonly ServerProcess[]): Promise<void> {
  for (const member of members) rmSync(notesOf(member), { force: true });
}

export const LOST_WRITES_NEMESES: readonly Nemesis[] = [
  {
    name: "lost-writes",
    about: "all servers lose power at the same time, and their unsynced writes are lost",
    kind: "process",
    changesLeader: true,
    lacks: ({ kind }) => (kind === "zoetrope" ? straceLacks() : "only positional writes to the log can be followed"),
    prepare: watchWrites,
    cleanUp: forget,
    strike: async (context, holdMs) => {
      const all = context.random.chance(0.6);
      const members = all ? context.cluster.servers : [await context.leader()];
      await powerFailure(context, members, all ? holdMs / 3 : holdMs);
    },
  },
];
