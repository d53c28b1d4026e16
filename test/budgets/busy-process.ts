/**
 * The busy client of the fairness check (fairness.ts), in a process of its own: `node
 * busy-process.js PORT reads|writes`. The parent process sends `true` to make it keep thousands of
 * requests outstanding, and `false` to make it pause.
 */
import { constants, setPriority } from "node:os";
import { create, getData, setData } from "../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";

const OUTSTANDING = 10_000;

/** The number of requests that are sent together, as soon as that many have been answered. */
const BATCH = 1000;

const [port, kind] = process.argv.slice(2);
const request = kind === "writes" ? setData("/busy", "x") : getData("/busy");

// The parent runs at the highest priority, which this process has inherited.
setPriority(constants.priority.PRIORITY_NORMAL);

const client = await TcpClient.open({ port: Number(port) });
await client.call([create("/busy")]);

let isBusy = false;
process.on("message", (message) => {
  const wasBusy = isBusy;
  isBusy = message === true;
  if (isBusy && !wasBusy) void sendWhileBusy();
});
process.on("disconnect", () => process.exit());
process.send?.("ready");

async function sendWhileBusy(): Promise<void> {
  client.repeat(OUTSTANDING - BATCH, request);
  while (isBusy && !client.closed) {
    client.repeat(BATCH, request);
    await client.answered(OUTSTANDING - BATCH);
  }
}
