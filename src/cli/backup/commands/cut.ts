/** `zoetrope cut DIRECTORY`: removes the damaged end of a history and keeps a copy of it. */
import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as passes } from "node:timers/promises";
import { formatZxid, NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { loadConfig } from "../../../host/config/load-config.ts";
import { lockDirectories } from "../../../host/disk/directory-lock.ts";
import type { DiskDirs } from "../../../host/disk/disk.ts";
import { copyPermissions } from "../../../host/disk/files.ts";
import { filesOf } from "../../../server/persistence/epoch-files.ts";
import { snapshotName } from "../../../server/persistence/file-names.ts";
import { beginHistory, firstZxidAfter } from "../../../server/persistence/new-history.ts";
import { commandLine, type OptionsOf } from "../../command-line.ts";
import { type Damage, findDamage } from "../damage.ts";
import type { DataDirectory } from "../data-directory.ts";
import { done } from "../disk-calls.ts";
import { Refusal } from "../refusal.ts";
import { setAsideAfter } from "../set-aside.ts";
import { asideDirs, environment, historyOf, openDirectory } from "./places.ts";

/** Time until a server that writes to the log has completed a txn. */
const LOOK_AGAIN_MS = 300;

export const cutCommandLine = commandLine(
  "zoetrope cut",
  `Shows where damage in a server's history prevents its start, and what would be lost by removing the damaged end.

  Removing it is refused for a member of an ensemble, which repairs itself from the others.`,
)
  .argument("<directory>")
  .option(
    "--after <zxid>",
    "remove everything after this txn; the original files are kept in DIRECTORY/set-aside-after-ZXID. Stop the server first. As after a restore, all sessions end and a new epoch begins",
  );

export async function cut(where: string, options: OptionsOf<typeof cutCommandLine>): Promise<number> {
  const { dirs, file } = historyOf(where);
  if (file !== null) throw new Refusal(`${where} is a single file: give its directory.`);
  await using open = openDirectory(dirs);
  const { directory } = open;
  if (options.after === undefined) {
    const damage = await findDamage(directory);
    if (damage !== null && (await isBeingWritten(directory, damage))) {
      process.stdout.write(
        `A server is writing to ${where}: the end of its log is not complete yet. Stop the server to check the whole history.\n`,
      );
      return 0;
    }
    const member = isMember(where, dirs);
    // Members are compared by this, if too many are damaged.
    const end =
      member && damage === null ? ` The history is complete up to ${formatZxid(await directory.lastZxid())}.` : "";
    process.stdout.write(damage === null ? `Nothing is damaged.${end}\n` : damageText(damage, where, member));
    return damage === null ? 0 : 1;
  }
  if (!/^0x[0-9a-f]+$/i.test(options.after))
    throw new Refusal(`--after is a zxid, such as 0x500000012, not ${options.after}.`);
  const after = Number(options.after) as Zxid;
  if (isMember(where, dirs))
    throw new Refusal(
      `${where} belongs to a member of an ensemble (for a standalone server, give its zoo.cfg). If the others have a leader, ` +
        "move its version-2 directories aside and start it. Otherwise make a new directory for each server: " +
        `zoetrope restore ${where} --at ${formatZxid(after)} --to DIRECTORY`,
    );
  const release = await lockDirectories([dirs.data, dirname(dirs.log)], { purpose: "cut", warn: () => {} });
  try {
    // Checks that the tree at this txn can be loaded before anything is removed.
    const { zxid, database, snapshot } = await directory.treeAt(after);
    if (zxid !== after)
      throw new Refusal(`There is no txn ${formatZxid(after)} here; the one before it is ${formatZxid(zxid)}.`);
    const first = firstZxidAfter(await directory.lastZxid());
    const aside = asideDirs(dirs.data, after);
    await using kept = openDirectory(aside);
    const files = await setAsideAfter(directory, after, kept.directory);
    await done((written) => beginHistory({ disk: directory.disk, database, zxid: first, environment, done: written }));
    // The server may run as another user than this command.
    for (const name of [snapshotName(first), ...filesOf("acceptedEpoch"), "currentEpoch"])
      await copyPermissions(statSync(join(dirs.snap, snapshot)), join(dirs.snap, name));
    process.stdout.write(
      `The tree of ${formatZxid(after)} continues as ${formatZxid(first)}, without sessions. ${files.join(", ")}: kept as they were in ${aside.data}.\n`,
    );
    return 0;
  } finally {
    release();
  }
}

/** With a new epoch, a member would win the next election and replace the complete history of the others. */
function isMember(where: string, { snap }: DiskDirs): boolean {
  if (statSync(where).isFile()) return !loadConfig(where).config.standalone;
  return existsSync(join(snap, "currentEpoch")) && existsSync(join(snap, "..", "myid"));
}

/** Whether the history has grown past the damage: that was a txn which a running server had not written completely. */
async function isBeingWritten(directory: DataDirectory, { after }: Damage): Promise<boolean> {
  await passes(LOOK_AGAIN_MS);
  const now = await findDamage(directory);
  return now === null || now.after > after;
}

function damageText({ after, what, behind }: Damage, where: string, isOfMember: boolean): string {
  if (after === NO_ZXID)
    return `${what}. Without one, the logs are of no use: empty this directory if other servers have the data, otherwise restore a backup.\n`;
  const lost =
    behind === null
      ? "There is no complete txn after that point."
      : `After that point there are ${behind.count} complete txns, ${formatZxid(behind.first)} to ${formatZxid(behind.last)}, ` +
        `from ${new Date(behind.fromMs).toISOString()} to ${new Date(behind.toMs).toISOString()}: they would be lost.`;
  const advice = isOfMember
    ? `This server repairs itself if a quorum of the others is intact. If not, and none of them reaches further, make a new directory for each server: zoetrope restore ${where} --at ${formatZxid(after)} --to DIRECTORY`
    : `To continue without the rest: zoetrope cut --after ${formatZxid(after)} ${where}`;
  return `${what}. The history is complete up to ${formatZxid(after)}. ${lost}\n${advice}\n`;
}
