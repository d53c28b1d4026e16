import { describe, expect, test } from "vitest";
import type { Acl, Id } from "../../../../spec/vocabulary.ts";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { checkAcl, fixupAcl, OPEN_ACL, redactAcl } from "./acl.ts";
import { AclCache } from "./acl-cache.ts";

const address: Id = { scheme: "ip", id: "10.1.2.3" };
const ann: Id = { scheme: "digest", id: "ann:hash of ann's password=" };
const bob: Id = { scheme: "digest", id: "bob:hash of bob's password=" };
const plenty = () => ({ left: 2 ** 20 });
const allFor = (id: Id, perms: number = Perms.ALL): Acl => ({ perms, ...id });

describe("a check", () => {
  test("allows everything for an open or empty ACL", () => {
    expect(checkAcl(OPEN_ACL, Perms.ADMIN, [address])).toBe(true);
    expect(checkAcl([], Perms.ADMIN, [address])).toBe(true);
  });

  test("allows an identity that is listed with the permission", () => {
    const acl = [allFor(ann, Perms.READ | Perms.WRITE)];
    expect(checkAcl(acl, Perms.READ, [address, ann])).toBe(true);
    expect(checkAcl(acl, Perms.CREATE, [address, ann])).toBe(false);
    expect(checkAcl(acl, Perms.READ, [address, bob])).toBe(false);
    expect(checkAcl(acl, Perms.READ, [])).toBe(false);
  });

  test("requires only one of several permissions (getACL asks for READ or ADMIN)", () => {
    expect(checkAcl([allFor(ann, Perms.ADMIN)], Perms.READ | Perms.ADMIN, [ann])).toBe(true);
  });

  test("allows the super user everything", () => {
    expect(checkAcl([allFor(ann, 0)], Perms.ALL, [{ scheme: "super", id: "" }])).toBe(true);
  });

  test("compares addresses with a network mask", () => {
    const from = (id: string) => [{ perms: Perms.READ, scheme: "ip", id }];
    expect(checkAcl(from("10.1.2.3"), Perms.READ, [address])).toBe(true);
    expect(checkAcl(from("10.1.2.4"), Perms.READ, [address])).toBe(false);
    expect(checkAcl(from("10.1.0.0/16"), Perms.READ, [address])).toBe(true);
    expect(checkAcl(from("10.2.0.0/16"), Perms.READ, [address])).toBe(false);
    expect(checkAcl(from("99.9.9.9/0"), Perms.READ, [address])).toBe(true);
    expect(
      checkAcl(from("10.1.2.3/32"), Perms.READ, [{ scheme: "ip", id: "::ffff:10.1.2.3" }]),
    ).toBe(true);
    expect(checkAcl(from("10.1.2.3"), Perms.READ, [{ scheme: "ip", id: "fe80::1" }])).toBe(false);
  });

  test('accepts only "anyone" for the scheme world', () => {
    expect(checkAcl([{ perms: 31, scheme: "world", id: "someone" }], Perms.READ, [address])).toBe(
      false,
    );
  });
});

describe("what a node stores", () => {
  test("is the list without duplicates, in order", () => {
    const acl = [allFor(ann), ...OPEN_ACL, allFor(ann), allFor(ann, 1)];
    expect(fixupAcl(acl, [], plenty())).toEqual([allFor(ann), ...OPEN_ACL, allFor(ann, 1)]);
  });

  test("contains all authenticated ids of the connection instead of `auth`, but not its address", () => {
    const acl = [{ perms: 3, scheme: "auth", id: "" }];
    expect(fixupAcl(acl, [address, ann, bob], plenty())).toEqual([allFor(ann, 3), allFor(bob, 3)]);
    expect(fixupAcl(acl, [address], plenty())).toBeNull();
    expect(fixupAcl(acl, [{ scheme: "super", id: "" }], plenty())).toBeNull();
  });

  test.each([
    ["nothing", []],
    ["an unknown scheme", [{ perms: 31, scheme: "kerberos", id: "x" }]],
    ["sasl without a provider", [{ perms: 31, scheme: "sasl", id: "x" }]],
    ["world: not anyone", [{ perms: 31, scheme: "world", id: "someone" }]],
    ["a digest without colon", [{ perms: 31, scheme: "digest", id: "ann" }]],
    ["a digest without hash", [{ perms: 31, scheme: "digest", id: "ann:" }]],
    ["a digest in three parts", [{ perms: 31, scheme: "digest", id: "a:b:c" }]],
    ["an address with a letter", [{ perms: 31, scheme: "ip", id: "10.0.0.x" }]],
    ["an address of three bytes", [{ perms: 31, scheme: "ip", id: "10.0.0" }]],
    ["an address beyond 255", [{ perms: 31, scheme: "ip", id: "10.0.0.256" }]],
    ["33 bits of address", [{ perms: 31, scheme: "ip", id: "10.0.0.0/33" }]],
    ["an IPv6 address of nine groups", [{ perms: 31, scheme: "ip", id: "1:2:3:4:5:6:7:8:9" }]],
  ])("is refused: %s", (_, acl) => {
    expect(fixupAcl(acl, [ann], plenty())).toBeNull();
  });

  test("is refused if the repair of malformed UTF-8 would make it longer than a txn can be", () => {
    const id = `${Buffer.alloc(100, 0xff).toString()}:hash`;
    const acl = [{ perms: 3, scheme: "digest", id }];
    expect(fixupAcl(acl, [], { left: 200 })).toEqual(acl);
    expect(fixupAcl(acl, [], { left: 199 })).toBeNull();
  });

  test("is refused if `auth` would make it longer than a txn can be", () => {
    const acl = Array.from({ length: 1000 }, (_, i) => ({
      perms: Perms.ALL,
      scheme: "auth",
      id: String(i),
    }));
    const ids = Array.from({ length: 50 }, (_, i) => ({ scheme: "digest", id: `user${i}:hash` }));

    expect(fixupAcl(acl, ids, plenty())).toBeNull();

    const one = acl.slice(0, 1);
    const growth = plenty();
    expect(fixupAcl(one, ids, growth)).toHaveLength(50);
    expect(2 ** 20 - growth.left).toBe(
      ids.reduce((sum, { id }) => sum + 12 + "digest".length + id.length, 0),
    );
  });

  test("is refused when the list is missing", () => {
    expect(fixupAcl(null, [ann], plenty())).toBeNull();
  });

  test("can contain valid digests and addresses", () => {
    const acl = [
      allFor(ann),
      { perms: 1, scheme: "ip", id: "10.0.0.0/8" },
      { perms: 1, scheme: "ip", id: "10.0.0.1" },
    ];
    expect(fixupAcl(acl, [], plenty())).toEqual(acl);
  });
});

test("getACL without ADMIN permission shows users but no hashes", () => {
  expect(redactAcl([allFor(ann, 5), ...OPEN_ACL])).toEqual([
    { perms: 5, scheme: "digest", id: "ann:x" },
    ...OPEN_ACL,
  ]);
});

test.each([2, 100])(
  "clients with many identities take turns at %i entries without going through them again",
  (count) => {
    let looks = 0;
    const identity = (id: string): Id => ({
      scheme: "digest",
      get id() {
        looks++;
        return id;
      },
    });

    const many = Array.from({ length: 100 }, (_, i) => identity(`${i}:x`));
    const clients = [ann, bob, address, { scheme: "super", id: "" }].map((id) => [...many, id]);
    const acl = [allFor(address), ...Array(count - 1).fill(allFor(ann))];

    for (const _ of [1, 2]) {
      looks = 0;
      expect(clients.map((ids) => checkAcl(acl, Perms.READ, ids))).toEqual([
        true,
        false,
        true,
        true,
      ]);
    }
    expect(looks).toBe(0);
  },
);

test("the addresses of a long list are parsed when it is stored, not when it is checked", () => {
  const cache = new AclCache();
  const acl = cache.list(
    cache.use(Array.from({ length: 100 }, (_, i) => allFor({ scheme: "ip", id: `10.1.2.${i}` }))),
  );
  for (const entry of acl) Object.assign(entry, { id: "unreadable" });
  expect(checkAcl(acl, Perms.READ, [address])).toBe(true);
});
