/**
 * Brings a real server into each situation in which it refuses or raises an alarm, types the
 * command that its message names, and checks that exactly the announced writes are lost.
 */
import { cpSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, test } from "vitest";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { casesInTurn } from "../../harness/shard.ts";
import {
  create,
  damageSecond,
  emptyTheOthers,
  filled,
  logDirOf,
  loseLog,
  NODES,
  nodesAt,
  setPromise,
  shell,
  spoil,
} from "./servers.ts";

interface Situation {
  readonly name: string;
  readonly servers: number;
  readonly hasLogDir?: true;

  /** Is given stopped servers that have `NODES`. Servers that it starts stay up. */
  cause(first: ServerProcess, ensemble: Ensemble): unknown;

  /** How the message of server 1 announces the price of its command. */
  readonly announces: RegExp;

  /** What the message asks for besides its command. */
  besides?(first: ServerProcess): void;

  /** The nodes that all running servers have afterwards. */
  readonly kept: readonly string[];
}

function startOthers({ servers: [, ...others] }: Ensemble): void {
  for (const server of others) server.start();
}

function withoutMembers(server: ServerProcess, lines = /^server\..*/gm): void {
  server.configure((zooCfg) => zooCfg.replace(lines, ""));
}

/** Replaces the server's log directory with a copy from before its last start. */
async function outdateLogDirectory(server: ServerProcess): Promise<void> {
  const logs = logDirOf(server);
  cpSync(logs, `${logs}.old`, { recursive: true });

  server.start();
  await create(server, "unsaved");
  await server.stop();

  rmSync(logs, { recursive: true });
  renameSync(`${logs}.old`, logs);
}

const SITUATIONS: readonly Situation[] = [
  {
    name: "a flipped bit in the log of a standalone server",
    servers: 1,
    cause: damageSecond,
    announces: /CORRUPT_RECORD.*complete up to 0x2\b.*loses every later write/,
    kept: ["first"],
  },
  {
    name: "a flipped bit, with a log directory",
    servers: 1,
    hasLogDir: true,
    cause: damageSecond,
    announces: /complete up to 0x2\b.*loses every later write/,
    kept: ["first"],
  },
  {
    name: "dataLogDir was added, and the logs were not moved",
    servers: 1,
    cause: (first) => first.set("dataLogDir", join(first.dataDir, "a new place")),
    announces: /To move them/,
    kept: NODES,
  },
  {
    name: "a standalone server has an old copy of its log directory",
    servers: 1,
    hasLogDir: true,
    cause: outdateLogDirectory,
    announces: /acknowledged writes may be missing/,
    kept: NODES,
  },
  {
    name: "a member has an old copy of its log directory",
    servers: 3,
    hasLogDir: true,
    async cause(first, ensemble) {
      startOthers(ensemble);
      await outdateLogDirectory(first);
    },
    announces: /take the data of the other servers/,
    kept: [...NODES, "unsaved"],
  },
  {
    name: "the directory is a backup",
    servers: 1,
    async cause(first) {
      await shell(first, 'zoetrope backup --once "$CFG" copy');
      await shell(first, 'rm -r "$DATA/version-2"; mv copy/version-2 "$DATA"');
    },
    announces: /is a backup.*set dataDir to/,
    besides: (first) => first.set("dataDir", /set dataDir to (\S+)\./.exec(first.log)![1]!),
    kept: NODES,
  },
  {
    name: "a member has forgotten its promise",
    servers: 3,
    cause(first, ensemble) {
      setPromise(first, "x");
      startOthers(ensemble);
    },
    announces: /BAD_EPOCH_FILE.*writes that only these files have are lost/,
    kept: NODES,
  },
  {
    name: "one of two servers has lost its log",
    servers: 2,
    hasLogDir: true,
    cause(first, ensemble) {
      loseLog(first);
      startOthers(ensemble);
    },
    announces: /LOG_LOST.*writes that only these files have are lost/,
    kept: NODES,
  },
  {
    name: "the others have founded an empty ensemble",
    servers: 3,
    cause: emptyTheOthers,
    announces: /may have the last copy.*give up this server's own writes/,
    kept: [],
  },
  {
    name: "a member has run alone, and has writes of its own",
    servers: 3,
    async cause(first, ensemble) {
      let members = "";
      first.configure((zooCfg) => (members = zooCfg));
      withoutMembers(first);
      first.start();
      await first.ended;
      await shell(first, 'zoetrope force-new-ensemble "$CFG"');

      first.start();
      await create(first, "alone");
      await first.stop();

      first.configure(() => members);
      startOthers(ensemble);
      await create(ensemble.server(2), "together");
    },
    announces: /HISTORY_AT_STAKE.*as a standalone server.*give up this server's own writes/,
    kept: [...NODES, "together"],
  },
  {
    name: "a member is started without its server.N lines",
    servers: 3,
    cause: (first) => withoutMembers(first),
    announces: /OTHER_ENSEMBLE.*without the writes that only they have/,
    kept: NODES,
  },
  {
    name: "a member waits for voters that are not configured any more",
    servers: 3,
    cause(first) {
      withoutMembers(first, /^server\.[23].*/gm);
      first.set("standaloneEnabled", "false");
    },
    announces: /without the writes that only they have/,
    kept: NODES,
  },
];

/** Starts the server, and returns the command at the end of the message that it logs. */
async function adviceOf(server: ServerProcess, announces: RegExp): Promise<string> {
  server.log = "";
  server.start();
  await expect.poll(() => server.log).toMatch(announces);

  const line = server.log.split("\n").find((text) => announces.test(text))!;
  const [, command] = /(?:run|can be saved): (.*?)(?: \w+=\S+)*$/.exec(line) ?? [];
  expect(command, line).toBeDefined();
  return command!;
}

const NAMED = SITUATIONS.map((it) => [it.name, it] as const);

test.each(casesInTurn(NAMED))("%s", async (_, situation) => {
  const { servers, hasLogDir = false, cause, announces, besides, kept } = situation;
  await using ensemble = await filled(servers, hasLogDir);
  const first = ensemble.server(1);
  await ensemble.stopAll();
  await cause(first, ensemble);

  const command = await adviceOf(first, announces);
  await first.stop();
  await shell(first, command);
  besides?.(first);

  first.start();
  for (const server of ensemble.running) expect(await nodesAt(server)).toEqual(kept);

  // The result must also be on the disk.
  await first.kill();
  first.start();
  expect(await nodesAt(first)).toEqual(kept);
});

test("the command of a damaged member only reads", async () => {
  await using ensemble = await filled(3, false);
  const first = ensemble.server(1);
  await ensemble.stopAll();
  damageSecond(first);

  const command = await adviceOf(first, /shows what can be saved.*code=DAMAGED/);
  await first.stop();
  const checksums = () => shell(first, 'cksum "$DATA"/version-2/*');
  const before = await checksums();
  await shell(first, `${command} || true`);
  expect(await checksums()).toBe(before);

  ensemble.startAll();
  expect(await nodesAt(first)).toEqual(NODES);
});

test("a standalone server without its snapshot names no command, since none is safe", async () => {
  await using ensemble = await filled(1, false);
  const server = ensemble.server(1);
  await server.stop();
  await shell(server, 'mkdir saved; mv "$DATA"/version-2/snapshot.* saved');

  server.start();
  await server.ended;
  expect(server.log).toMatch(/do not empty its directories. Put the .* snapshot back/);

  await shell(server, 'mv saved/* "$DATA"/version-2');
  server.start();
  expect(await nodesAt(server)).toEqual(NODES);
});

test("a link that leads nowhere stops the start, until its volume is there", async () => {
  await using ensemble = await filled(1, false);
  const server = ensemble.server(1);
  const volume = join(server.directory, "volume");
  await server.stop();

  mkdirSync(volume);
  spoil("log", (file) => {
    renameSync(file, join(volume, basename(file)));
    symlinkSync(join(volume, basename(file)), file);
  })(server);
  renameSync(volume, `${volume}-unmounted`);

  server.start();
  await server.ended;
  expect(server.log).toContain(`is a link to ${join(volume, "log.1")}`);
  await expect(shell(server, 'zoetrope check-migration "$CFG"')).rejects.toThrow("is a link to");

  renameSync(`${volume}-unmounted`, volume);
  await shell(server, 'zoetrope check-migration "$CFG"');
  server.start();
  expect(await nodesAt(server)).toEqual(NODES);
});
