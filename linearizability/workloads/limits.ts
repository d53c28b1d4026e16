/**
 * The workload "limits" makes records near and above jute.maxbuffer: large data, ACLs and multis
 * whose stored form is longer than the request, and sessions with more ephemeral nodes than a
 * closeSession can list. The limit is set low, so that such records are cheap. Acknowledged data
 * must survive every restart, and a record that is too long must not affect other clients.
 */

import type { Random } from "../../src/testing/random.ts";
import type { AclRecord } from "../history/format.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import {
  attempt,
  type PrivateLinks,
  prepare,
  several,
  type Workload,
  type WorkloadContext,
} from "./workload-context.ts";

const ROOT = "/limits";
const JUTE_MAX_BUFFER = 16_384;
const KEYS = 12;
const WRITERS = 2;
const OWNERS = 2;
const READERS = 2;

/**
 * Number of identities of a client; an ACL entry `auth` is stored as this many entries of about 50
 * bytes.
 */
const IDENTITIES = 8;

const SESSION_TIMEOUT_MS = 1500;

/** About 80 such names fill a closeSession. */
const LONG_NAME = "a-name-that-is-as-long-as-some-are-".repeat(5);

export const limits: Workload = {
  name: "limits",
  about: "data, ACLs, multis and closing sessions with sizes around a low jute.maxbuffer",
  perSecond: 110,
  settings: { "jute.maxbuffer": String(JUTE_MAX_BUFFER) },
  lacks: (kind) => (kind === "zoetrope" ? null : "it sets jute.maxbuffer in zoo.cfg"),
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    const writers = several(WRITERS, (index) =>
      context.actor(`limits writer ${index}`, async (client, random) => {
        for (let i = 0; i < IDENTITIES; i++) {
          await attempt(() => client.zk.addAuth("digest", `user${i}:secret`));
        }
        let count = 0;
        await context.paced(5, random, client, () =>
          write(client, random, `${client.proc}.${++count} `),
        );
      }),
    );

    const owners = several(OWNERS, async (index) => {
      const random = context.random(`limits owner ${index}`);
      const links = await context.openLinks();
      while (context.running) await ownManyNodes(context, random, links);
      await links.close();
    });

    const readers = context.crowd(READERS, (index) =>
      context.actor(`limits reader ${index}`, async (client, random) => {
        const { zk } = client;
        await context.paced(20, random, client, async () => {
          const path = `${ROOT}/d${random.int(1, KEYS)}`;
          if (random.chance(0.05)) {
            await Promise.all([zk.sync(path), zk.getData(path)]);
          } else {
            await zk.exists(path);
          }
        });
      }),
    );

    await Promise.all([writers, owners, readers]);
  },
};

/** Makes one write whose request or txn is about as long as jute.maxbuffer. */
async function write({ zk }: RecordedClient, random: Random, value: string): Promise<void> {
  const key = random.int(1, KEYS);
  switch (random.weighted({ data: 60, acl: 20, multi: 20 })) {
    case "data": {
      const path = `${ROOT}/d${key}`;
      // The rest of the request has about 30 bytes, so one in ten requests is too long and the
      // server closes the connection.
      const data = value.padEnd(JUTE_MAX_BUFFER - random.int(0, 300), "x");
      if ((await attempt(() => zk.setData(path, data))) === null) await zk.create(path, data);
      return;
    }

    case "acl": {
      const path = `${ROOT}/a${key}`;
      await attempt(() => zk.create(path, value, { acl: growing(random.int(40, 110)) }));
      if (random.chance(0.5)) await zk.delete(path);
      return;
    }

    case "multi": {
      const path = `${ROOT}/m${key}`;
      const transaction = zk.transaction().create(path, value);
      for (let i = random.int(4, 16); i > 0; i--) {
        transaction.create(`${path}/${i}`, value, { acl: growing(8) }).delete(`${path}/${i}`);
      }
      await transaction.delete(path).commit();
    }
  }
}

/** An ACL that grows when it is stored, since the server expands each `auth`. It permits all. */
function growing(entries: number): AclRecord[] {
  const auth = Array.from({ length: entries }, (_, i) => ({
    perms: 31,
    scheme: "auth",
    id: String(i),
  }));
  return [{ perms: 31, scheme: "world", id: "anyone" }, ...auth];
}

/**
 * A session that owns about as many nodes as its closeSession can list, and is closed or expires.
 */
async function ownManyNodes(
  context: WorkloadContext,
  random: Random,
  links: PrivateLinks,
): Promise<void> {
  const client = context.open(random, {
    timeoutMs: SESSION_TIMEOUT_MS,
    addresses: links.addresses,
  });
  const { zk } = client;
  await attempt(() => zk.connected());

  const home = `${ROOT}/e${client.proc}`;
  await attempt(() => zk.create(home));
  const nodes = Array.from({ length: random.int(50, 130) }, (_, i) => `${home}/${LONG_NAME}${i}`);
  await Promise.all(nodes.map((path) => attempt(() => zk.create(path, null, { ephemeral: true }))));

  if (random.chance(0.4)) {
    const restore = links.cutOff();
    await context.sleep(SESSION_TIMEOUT_MS * 2);
    restore();
  }

  await context.close(client);
  await context.sleep(random.int(500, 2000));
}
