/** Microbenchmarks of single components. */
import { commitPoint } from "../../spec/quorum.ts";
import { makeZxid, type ServerId, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import { argumentsOf, commandLine } from "../../src/cli/command-line.ts";
import { formatRow } from "../../src/cli/table.ts";
import { JuteReader } from "../../src/common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../src/common/protocol/jute/jute-writer.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { GetDataRequest, SetDataRequest } from "../../src/common/protocol/records.ts";
import { decodeTxn, encodeTxn, makeTxn } from "../../src/common/protocol/txn.ts";
import { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import { Database } from "../../src/server/tree/database.ts";
import * as op from "../../src/testing/support/raw-requests.ts";
import { dataOf, nodePath, ROOT } from "../load/requests.ts";

const command = commandLine(
  "node build/bench/micro/parts.bench.js",
  "Cost of single components: codec, tree, commit point, session expiry.",
).argument("[name]", "only measurements whose name contains this", "");
const [only] = await argumentsOf(command);
const value = dataOf(1024);
const TICK_MS = 2000;

/** CPU time of this process, which is more meaningful than elapsed time on a busy machine. */
function cpuNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}

/** Prints the CPU time of one run of `work`, averaged over `times` runs after as many warm-up runs. */
function measure(name: string, times: number, work: (i: number) => void): void {
  if (!name.includes(only)) return;
  for (let i = 0; i < times; i++) work(i);
  const started = cpuNs();
  for (let i = 0; i < times; i++) work(i);
  const ns = (cpuNs() - started) / times;
  print(name, ns);
}

function print(name: string, ns: number): void {
  const time = ns >= 1000 ? `${(ns / 1000).toFixed(2)} µs` : `${ns.toFixed(1)} ns`;
  process.stdout.write(`${formatRow([name, time], [51])}\n`);
}

// ---- codec

const getData = op.bytesOf(op.getData(nodePath(7))[1]);
const setData = op.bytesOf(op.setData(nodePath(7), value)[1]);
measure("codec: read a getData request", 1_000_000, () => void GetDataRequest.read(new JuteReader(getData)));
measure("codec: read a setData request of 1 KB", 1_000_000, () => void SetDataRequest.read(new JuteReader(setData)));

const setTxn = (zxid: Zxid, index: number, version: number) => {
  const body = { type: OpCode.setData, path: nodePath(index), data: value, version } as const;
  return makeTxn(1n as SessionId, 1, zxid, 1, body, null);
};
const writer = new JuteWriter();
const txn = setTxn(makeZxid(1, 1), 7, 1);
measure("codec: encode a setData txn of 1 KB", 500_000, () => {
  writer.truncate(0);
  encodeTxn(writer, txn);
});
const entry = op.bytesOf((w) => encodeTxn(w, txn));
measure("codec: decode a setData txn of 1 KB", 500_000, () => void decodeTxn(entry));

// ---- tree: the cost of a znode must not grow with their number

for (const nodes of [1000, 1_000_000]) {
  if (!"tree".startsWith(only.slice(0, 4))) continue;
  const database = new Database();
  let counter = 0;
  const create = (path: string) => {
    const body = {
      type: OpCode.create,
      path,
      data: null,
      acl: op.OPEN,
      ephemeral: false,
      parentCVersion: -1,
    } as const;
    database.apply(makeTxn(1n as SessionId, 1, makeZxid(1, ++counter), 1, body, null));
  };
  create(ROOT);
  for (let i = 0; i < nodes; i++) create(nodePath(i));
  const paths = Array.from({ length: 4096 }, (_, i) => nodePath((i * 7919) % nodes));
  const count = nodes.toLocaleString("en-US");
  measure(`tree: lookup among ${count}`, 1_000_000, (i) => void database.tree.get(paths[i % 4096] as string));
  measure(`tree: apply setData of 1 KB among ${count}`, 200_000, (i) => {
    database.apply(setTxn(makeZxid(1, ++counter), (i * 7919) % nodes, i));
  });
}

// ---- commit point

for (const servers of [3, 5]) {
  const voters = Array.from({ length: servers }, (_, i) => (i + 1) as ServerId);
  const acks = new Map(voters.map((id) => [id, makeZxid(1, id * 10)]));
  const at = (id: ServerId) => acks.get(id);
  measure(`commit point of ${servers} servers`, 2_000_000, () => void commitPoint({ voters }, at));
}

// ---- sessions: touching and expiring one must not depend on how many there are

for (const sessions of [1000, 100_000, 1_000_000]) {
  const tracker = new SessionTracker({ tickTimeMs: TICK_MS });
  const ids = Array.from({ length: sessions }, (_, i) => BigInt(i + 1) as SessionId);
  tracker.restart(
    ids.map((id) => [id, 30_000] as const),
    0,
  );
  const count = sessions.toLocaleString("en-US");
  let nowMs = 0;
  measure(`sessions: touch one of ${count}`, Math.max(sessions, 500_000), (i) => {
    if (i % 1000 === 0) nowMs += 1;
    tracker.touch(ids[i % sessions] as SessionId, 30_000, nowMs);
  });
  measure(`sessions: look for expired ones, ${count} alive`, 100_000, () => void tracker.expire(nowMs));
  if (!"sessions".startsWith(only.slice(0, 8))) continue;
  const started = cpuNs();
  const expired = tracker.expire(nowMs + 60_000).length;
  const ns = (cpuNs() - started) / expired;
  print(`sessions: expire one of ${expired.toLocaleString("en-US")}`, ns);
}
