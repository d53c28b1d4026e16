/**
 * Cases of the check `crowds`, which tests that one client's expensive requests do not
 * harm others. These cases make access control expensive, with many or long identities and ACL
 * entries.
 */

import { similarText } from "../../../harness/fixtures/colliding-names.ts";
import {
  auth,
  check,
  create,
  getAcl,
  getData,
  multi,
  OPEN,
  remove,
  setAcl,
  setData,
  sync,
} from "../../../harness/wire/raw-requests.ts";
import type { TcpClient } from "../../../harness/wire/tcp-client.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { ALMOST_MIB, type Cost, range } from "./cost.ts";

/** Adds `count` different digest identities to the client's connection. */
async function authenticate(client: TcpClient, count: number): Promise<void> {
  await client.call(range(count).map((i) => auth("digest", `user${i}:secret`)));
}

/** Entries `auth` that differ in their permissions, so that none is dropped as a duplicate. */
function authEntries(count: number) {
  return range(count).map((perms) => ({ perms, scheme: "auth", id: "" }));
}

export const ACCESS: readonly Cost[] = [
  {
    name: "identities",
    what: "adds 60,000 identities to one connection",

    // The connection reaches zoetrope.maxIdentities.
    expects: { OK: 256, AUTHFAILED: 1, disconnections: 1 },
    async sendRequests(_, open) {
      await authenticate(await open(), 60_000);
    },
  },
  {
    name: "long-identities",
    what: "tries to add 250 identities of 1 MB, and to write through a follower",
    servers: 3,

    // The first identity is already too long.
    expects: { OK: 0, AUTHFAILED: 1, disconnections: 1 },
    async sendRequests(_, open) {
      const client = await open();
      for (const i of range(250)) {
        if (client.closed) return;
        await client.call([auth("digest", `${i}${"x".repeat(ALMOST_MIB)}:secret`)]);
      }
      await client.call([create("/a")]);
    },
  },
  {
    name: "identity-writes",
    what: "has 250 identities of 250 bytes and pipelines 5,000 writes and syncs through a follower",
    servers: 3,
    async sendRequests(_, open) {
      const client = await open();
      await client.call([
        create("/a"),
        ...range(250).map((i) => auth("digest", `${i}${"x".repeat(200)}:secret`)),
      ]);
      client.repeat(5000, setData("/a", ""));
      client.repeat(5000, sync("/a"));
      await client.answered();
    },
  },
  {
    name: "follower-identities",
    what: "has 5,000 identities, which the operator allows, and writes through a follower",
    servers: 3,
    settings: ["zoetrope.maxIdentities=10000"],
    expects: { NODEEXISTS: 19 },
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 5000);
      client.repeat(20, create("/a", { acl: OPEN }));
      await client.answered();
    },
  },
  {
    name: "auth-entries",
    what: "has 250 identities and puts 60,000 entries `auth` into one ACL",
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 250);
      const acl = Array(60_000).fill({ perms: 31, scheme: "auth", id: "" });
      await client.call([create("/acl", { acl }), create("/acl2", { acl: acl.slice(0, 100) })]);
      client.repeat(100, setAcl("/acl2", acl));
      await client.answered();
    },
  },
  {
    name: "auth-expansion",
    what: "has 250 identities and pipelines short ACLs with 32 different entries `auth`",
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 250);
      await client.call([create("/a")]);
      client.repeat(200, setAcl("/a", authEntries(32)));
      await client.answered();
    },
  },
  {
    name: "follower-auth-expansion",
    what: "has 250 identities and pipelines ACLs with 32 entries `auth` through a follower",
    servers: 3,
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 250);
      await client.call([create("/a")]);
      client.repeat(100, setAcl("/a", authEntries(32)));
      await client.answered();
    },
  },
  {
    name: "few-identities-expansion",
    what: "has 16 identities and pipelines ACLs with 500 different entries `auth`",
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 16);
      await client.call([create("/a")]);
      client.repeat(200, setAcl("/a", authEntries(500)));
      await client.answered();
    },
  },
  {
    name: "distinct-expansions",
    what: "has 250 identities and pipelines ACLs that expand to 8,000 entries and all differ",
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 250);
      await client.call([create("/a")]);

      const acl = (i: number) => [...authEntries(32), { perms: 1, scheme: "digest", id: `${i}:x` }];
      await client.call(range(100).map((i) => setAcl("/a", acl(i))));
    },
  },
  {
    name: "long-acl-writes",
    what: "pipelines ACLs with 8,000 explicit entries",
    async sendRequests(_, open) {
      const client = await open();
      await client.call([create("/a")]);

      const entries = range(8000).map((i) => ({ perms: 31, scheme: "digest", id: `${i}:x` }));
      client.repeat(100, setAcl("/a", [...OPEN, ...entries]));
      await client.answered();
    },
  },
  {
    name: "short-multis-with-acls",
    what: "pipelines multis of less than 4 KB with 170 IPv6 entries each through a follower",
    servers: 3,
    async sendRequests(_, open) {
      const acl = (i: number) => [
        ...OPEN,
        ...range(170).map((at) => ({ perms: 31, scheme: "ip", id: `::${(i + at).toString(16)}` })),
      ];

      const client = await open();
      await client.call(
        range(1200).map((i) => multi([create("/a", { acl: acl(i) }), remove("/a")])),
      );
    },
  },
  {
    name: "first-acl-checks",
    what: "makes 200 nodes with 5,000 ACL entries each, and then checks them all in one multi",
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 1);

      const paths = range(200).map((i) => `/${i}`);
      for (const path of paths) {
        const others = range(5000).map((i) => ({
          perms: 31,
          scheme: "digest",
          id: `${i}${path}:x`,
        }));
        await client.call([create(path, { acl: [...others, ...authEntries(2)] })]);
      }

      await client.call([multi(paths.map((path) => check(path)))]);
    },
  },
  {
    name: "acl-entries",
    what: "makes nodes with 20,000 ACL entries each, and reads them with 250 identities",

    // No identity matches, so the server has to consider all of them.
    expects: { NOAUTH: 1000 + 100 },
    async sendRequests(_, open) {
      const client = await open();
      const acl = (node: number) =>
        range(20_000).map((i) => ({
          perms: 31,
          scheme: "digest",
          id: `${node}${i.toString(36)}:x`,
        }));

      for (const node of range(10)) await client.call([create(`/acl${node}`, { acl: acl(node) })]);
      await authenticate(client, 250);

      client.repeat(1000, getData("/acl1"));
      client.repeat(100, getAcl("/acl1"));
      await client.answered();
    },
  },
  {
    name: "acl-checks",
    what: "has 250 identities and reads nodes with 16 ACL entries 20,000 times in one request",

    // No entry matches, so the server has to consider all of them.
    expects: { NOAUTH: 2 },
    async sendRequests(_, open) {
      const client = await open();
      await authenticate(client, 250);
      const ids = { digest: (i: number) => `user${i}:x`, ip: (i: number) => `2001:db8::${i}/64` };
      for (const [scheme, id] of Object.entries(ids)) {
        await client.call([
          create(`/${scheme}`, { acl: range(16).map((i) => ({ perms: 31, scheme, id: id(i) })) }),
        ]);
        await client.call([multi(Array(20_000).fill(getData(`/${scheme}`)), OpCode.multiRead)]);
      }
    },
  },
  {
    name: "equal-acls",
    what: "makes 4,000 nodes whose ACLs of 17 KB differ only at the end",
    async sendRequests(_, open) {
      const client = await open();
      for (const group of range(80)) {
        const acl = (i: number) => [
          { perms: 31, scheme: "digest", id: `${similarText(group * 50 + i)}:x` },
        ];
        await client.call([multi(range(50).map((i) => create(`/${group}-${i}`, { acl: acl(i) })))]);
      }
    },
  },
];
