/** zkTxnLogToolkit.sh: prints the txns of one log (Apache's TxnLogToolkit). */
import type { Acl } from "../../../spec/vocabulary.ts";
import { OpCode, opName } from "../../common/protocol/opcodes.ts";
import { decodeTxn, type Txn, type TxnBody } from "../../common/protocol/txn.ts";
import { read } from "../../server/persistence/job.ts";
import { LogCursor } from "../../server/persistence/log/log-cursor.ts";
import { LOG_HEADER_BYTES } from "../../server/persistence/log/log-format.ts";
import { runJob } from "../backup/disk-calls.ts";
import { Refusal } from "../backup/refusal.ts";
import { commandLine, runnable } from "../command-line.ts";
import { stdout } from "../output.ts";
import { directoryOf, fileAmong } from "./files.ts";

// Offsets in the header of a log.
const VERSION_AT = 4;
const DBID_AT = 8;

const command = commandLine(
  "zkTxnLogToolkit.sh",
  "Prints the transactions of a log. Changes nothing.",
)
  .argument("<log>")
  .option("-d, --dump", "print all transactions (default)")
  .option("-v, --verbose", "the same")
  .option("-r, --recover", "not supported: see zoetrope cut")
  .option("-y, --yes", "belongs to --recover")
  .option("-c, --chop", "not supported: see zoetrope restore")
  .option("-z, --zxid <zxid>", "belongs to --chop");

export const txnLogCommand = runnable(command, async (path, { recover, yes, chop, zxid }) => {
  if (recover || yes) {
    throw new Refusal(
      "--recover is not supported, because a new checksum would make corrupt data look intact. " +
        "A member of an ensemble repairs its files from the others when it starts. " +
        "For a single server, see: zoetrope cut --help",
    );
  }
  if (chop || zxid !== undefined) {
    throw new Refusal(
      "--chop is not supported, because a snapshot may contain the transactions that it would " +
        "remove. To go back to a zxid, see --at in: zoetrope restore --help",
    );
  }

  await stdout.printLines(logLines(path));
  return 0;
});

async function* logLines(path: string): AsyncGenerator<string> {
  await using open = directoryOf(path);
  const file = fileAmong(await open.directory.logs(), path, "log");
  const log = new LogCursor(open.directory.disk, file);

  let hasChunk = await runJob(log.read());
  if (!hasChunk) throw new Refusal(`Invalid magic number for ${file.name}`);

  const header = await runJob(read(open.directory.disk, "log", file.name, 0, LOG_HEADER_BYTES));
  yield `ZooKeeper Transactional Log File with dbid ${header.readBigInt64BE(DBID_AT)} ` +
    `txnlog format version ${header.readInt32BE(VERSION_AT)}`;

  let count = 0;
  for (; hasChunk; hasChunk = await runJob(log.read())) {
    for (; log.nextRecord(); count++) yield txnLine(decodeTxn(log.entry));
  }

  const rest = await runJob(log.tail());
  if (rest === null || rest.length > 0) {
    throw new Refusal(
      `CRC ERROR or partial transaction at byte ${log.end.length}, after ${count} ` +
        "transactions. If no server is writing to this log, see: zoetrope cut --help",
    );
  }

  yield `EOF reached after ${count} txns.`;
}

const TIME_FORMAT = new Intl.DateTimeFormat("en-US", { dateStyle: "short", timeStyle: "long" });

function txnLine({ time, sessionId, cxid, zxid, body }: Txn): string {
  const hex = (value: number | bigint) => `0x${BigInt.asUintN(64, BigInt(value)).toString(16)}`;
  const when = TIME_FORMAT.format(time).replaceAll(/\s/g, " ");
  const ids = `session ${hex(sessionId)} cxid ${hex(cxid)} zxid ${hex(zxid)}`;
  return `${when} ${ids} ${opName(body.type)} ${fieldsOf(body).join(",")}`;
}

/** The fields of a txn as Apache prints them, partly through the `toString` of its records. */
function fieldsOf(body: TxnBody): readonly unknown[] {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
      return [body.path, body.data, aclList(body.acl), body.ephemeral, body.parentCVersion];
    case OpCode.createContainer:
      return [body.path, body.data, aclList(body.acl), body.parentCVersion];
    case OpCode.createTTL:
      return [body.path, body.data, aclList(body.acl), body.parentCVersion, body.ttl];
    case OpCode.delete:
    case OpCode.deleteContainer:
      return [quoted(body.path)];
    case OpCode.setData:
    case OpCode.reconfig:
      return [body.path, body.data, body.version];
    case OpCode.check:
      return [body.path, body.version];
    case OpCode.setACL:
      return [quoted(body.path), vector(body.acl.map((acl) => `s{${aclOf(acl)}}`)), body.version];
    case OpCode.createSession:
      return [body.timeOut];
    case OpCode.closeSession:
      return body.paths === null ? [] : [vector(body.paths.map(quoted))];
    case OpCode.error:
      return [body.err];
    case OpCode.multi:
      // Apache 3.9 prints the raw bytes of each part.
      return [body.txns.map((txn) => `${opName(txn.type)}:${fieldsOf(txn).join(",")}`).join(";")];
  }
}

/** Apache ends each entry with a line break, and scripts that count lines expect it. */
function aclList(list: readonly Acl[]): string {
  return `[${list.map((acl) => `${aclOf(acl)}\n`).join(", ")}]`;
}

function aclOf({ perms, scheme, id }: Acl): string {
  return `${perms},s{${quoted(scheme)},${quoted(id)}}`;
}

function vector(elements: readonly string[]): string {
  return `v{${elements.join(",")}}`;
}

/** A string in a record: it begins with a quote, and separators in it are escaped. */
function quoted(text: string): string {
  const escaped = (character: string) => `%${Buffer.from(character).toString("hex").toUpperCase()}`;
  return `'${text.replaceAll(/[\0,}%\n\r]/g, escaped)}`;
}
