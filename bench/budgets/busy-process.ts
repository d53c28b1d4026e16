/**
 * The busy client of fairness.ts: `node busy-process.js PORT reads|writes`. Works while its parent
 * says so.
 */
import { constants, setPriority } from "node:os";
import { create, getData, setData } from "../../src/testing/support/raw-requests.ts";
import { TcpClient } from "../../src/testing/support/tcp-client.ts";

const OUTSTANDING = 10_000;
/** Sent together when as many have been answered. */
const BATCH = 1000;
const [port, kind] = process.argv.slice(2);
const request = kind === "writes" ? setData("/busy", "x") : getData("/busy");
setPriority(constants.priority.PRIORITY_NORMAL);
const client = await TcpClient.open({ port: Number(port) });
await client.call([create("/busy")]);
let works = false;
process.on("message", (message) => {
  const worked = works;
  works = message === true;
  if (works && !worked) void work();
});
process.on("disconnect", () => process.exit());
process.send?.("ready");

async function work(): Promise<void> {
  client.repeat(OUTSTANDING - BATCH, request);
  while (works && !client.closed) {
    client.repeat(BATCH, request);
    await client.answered(OUTSTANDING - BATCH);
  }
}
