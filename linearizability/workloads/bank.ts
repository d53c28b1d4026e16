/**
 * The workload "bank", as in Jepsen: each transaction (a multi) transfers money between two
 * accounts, and the total must be the same at every zxid. The clients only record what they see;
 * the checker judges the history later.
 */
import type { Random } from "../../src/testing/random.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import { prepare, type Workload } from "./workload-context.ts";

const ROOT = "/bank";
const ACCOUNTS = Array.from({ length: 8 }, (_, index) => `${ROOT}/a${index}`);
const ACTORS = 4;
const PER_SECOND = 15;

/** Initial balance of each of the eight accounts. */
const OPENING_BALANCE = 100;

export const bank: Workload = {
  name: "bank",
  about: "transfers between eight accounts in transactions, and reads of all of them",
  uses: "multi",
  perSecond: 260,
  async setUp(_context, client) {
    await prepare(client, [[ROOT]]);
    const all = client.zk.transaction();
    for (const account of ACCOUNTS) all.create(account, String(OPENING_BALANCE));
    await all.commit();
  },
  async run(context) {
    await context.crowd(ACTORS, (index) =>
      context.actor(`bank ${index}`, async (client, random) => {
        await context.paced(PER_SECOND, random, client, async () => {
          if (random.chance(0.25)) {
            await readAll(client, random);
          } else {
            await transfer(client, random);
          }
        });
      }),
    );
  },
};

/** Reads two accounts, and moves money between them if neither has changed since. */
async function transfer(client: RecordedClient, random: Random): Promise<void> {
  const { zk } = client;
  const [from, to, unrelated] = random.shuffled(ACCOUNTS) as [string, string, string];
  const [source, target, third] = await Promise.all([
    zk.getData(from),
    zk.getData(to),
    zk.getData(unrelated),
  ]);
  const balance = Number(source.data);
  const amount = random.int(1, 10);

  // A transaction that would overdraw its account is sent with a wrong version. It must fail, and
  // change nothing.
  const sourceVersion = balance < amount ? source.stat.version + 1 : source.stat.version;
  const transaction = zk
    .transaction()
    .setData(from, String(balance - amount), sourceVersion)
    .setData(to, String(Number(target.data) + amount), target.stat.version);

  // Checks an unrelated account: if this check fails, the whole transaction must fail.
  if (random.chance(0.3)) {
    transaction.check(unrelated, third.stat.version + (random.chance(0.2) ? 1 : 0));
  }
  await transaction.commit();
}

/** The reads are sent together and mostly answered at the same zxid. */
async function readAll(client: RecordedClient, random: Random): Promise<void> {
  const { zk } = client;
  const sync = random.chance(0.3) ? [zk.sync(ROOT)] : [];
  await Promise.all([...sync, ...ACCOUNTS.map((account) => zk.getData(account))]);
}
