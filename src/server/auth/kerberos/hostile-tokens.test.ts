/**
 * Tokens that follow the grammar but contain what no client sends. An exception would end the
 * server.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type DerNode, KerberosClient } from "../../../../harness/wire/kerberos-client.ts";
import { simCryptography } from "../../../testing/host/sim-cryptography.ts";
import { parseNameRules } from "../../config/keys/auth-to-local.ts";
import type { ServiceKey } from "../../config/security/keytab.ts";
import type { AuthStep } from "../auth-exchange.ts";
import { GssapiLogin } from "./gssapi-login.ts";
import { KerberosService } from "./service.ts";

const timeMs = Date.UTC(2026, 11, 24, 20);
const key: ServiceKey = {
  principal: "zookeeper/zk.test@HOME.TEST",
  version: 2,
  type: 18,
  value: Buffer.alloc(32, 9),
};

function newLogin(): GssapiLogin {
  const names = { defaultRealm: "HOME.TEST", nameRules: parseNameRules("DEFAULT") ?? [] };
  const login = {
    keytab: { file: "keytab", keys: [key], problem: null },
    principal: null,
    ...names,
    removesHost: false,
    removesRealm: false,
  };

  const service = new KerberosService(login, simCryptography);
  return new GssapiLogin(service, simCryptography, { wallMs: () => timeMs }, (id) => [
    { scheme: "sasl", id },
  ]);
}

function nodesIn(node: DerNode): DerNode[] {
  return [node, ...(Buffer.isBuffer(node.content) ? [] : node.content.flatMap(nodesIn))];
}

const hostileValues = [
  ...[
    "",
    "00",
    "ff",
    "80000000",
    "7fffffffffff",
    "800000000000",
    "ffffffffffffffff",
    "3080",
    "3084ffffffff",
  ].map((hex) => Buffer.from(hex, "hex")),
  ...["99999999999999Z", "00000000000000Z", "20261399256199Z", "a/b", "a@b", "\n", "é"].map(
    (text) => Buffer.from(text),
  ),
];

const change = fc.record({
  part: fc.constantFrom("ticket", "authenticator", "request"),
  at: fc.nat(60),
  kind: fc.constantFrom("tag", "content", "empty", "drop", "double", "many", "reverse"),
  tag: fc.constantFrom(
    0x00,
    0x02,
    0x04,
    0x18,
    0x1b,
    0x30,
    0x31,
    0x61,
    0xa0,
    0xa1,
    0xa7,
    0xbf,
    0xff,
  ),
  value: fc.constantFrom(...hostileValues),
  copies: fc.constantFrom(1, 1, 100),
});

type Change = typeof change extends fc.Arbitrary<infer T> ? T : never;

function apply(root: DerNode, { at, kind, tag, value, copies }: Change): void {
  const nodes = nodesIn(root);
  const node = nodes[at % nodes.length] as DerNode;

  if (kind === "tag") {
    node.tag = tag;
  } else if (kind === "content") {
    node.content = Buffer.concat(Array(copies).fill(value));
  } else if (kind === "empty" || Buffer.isBuffer(node.content)) {
    node.content = Buffer.alloc(0);
  } else if (kind === "drop") {
    node.content.splice(at % (node.content.length + 1), 1);
  } else if (kind === "double") {
    node.content.push(...node.content);
  } else if (kind === "many") {
    node.content = Array(copies).fill(node.content.slice(0, 1)).flat();
  } else {
    node.content.reverse();
  }
}

test("an unchanged login succeeds", () => {
  const client = new KerberosClient({ key, timeMs });
  const login = newLogin();
  expect(login.step(client.firstToken())).toMatchObject({ state: "more" });
  expect(login.step(client.lastToken())).toMatchObject({
    state: "done",
    identities: [{ id: "alice@HOME.TEST" }],
  });
});

test("whatever a token contains, the login is decided without an exception", async () => {
  const seen = new Map<AuthStep["state"], number>();

  await fc.assert(
    fc.property(
      fc.array(change, { minLength: 1, maxLength: 3 }),
      fc.boolean(),
      (changes, isMutual) => {
        const client = new KerberosClient({ key, timeMs, isMutual });
        for (const one of changes) {
          if (one.part !== "request") apply(client[one.part as "ticket"], one);
        }
        const request = client.request();
        for (const one of changes) if (one.part === "request") apply(request, one);

        const login = newLogin();
        let step = login.step(client.firstToken(request));
        if (step.state === "more" && isMutual) step = login.step(Buffer.alloc(0));
        if (step.state === "more") step = login.step(client.lastToken());
        seen.set(step.state, (seen.get(step.state) ?? 0) + 1);

        if (step.state === "refused") {
          expect(step.reason.length).toBeLessThan(1000);
        }
        // Only the KDC, whose key encrypts the ticket, can give another identity.
        else if (changes.every(({ part }) => part !== "ticket")) {
          expect(step).toMatchObject({ state: "done", identities: [{ id: "alice@HOME.TEST" }] });
        }
      },
    ),
    { numRuns: 500 },
  );

  expect([...seen.keys()].sort()).toEqual(["done", "refused"]);
});

test("a request with many thousand values or a long name is refused without reading them all", () => {
  const client = new KerberosClient({ key, timeMs });
  const reasonFor = (at: number, content: Buffer): string => {
    const request = client.request();
    (nodesIn(request)[at] as DerNode).content = content;
    const step = newLogin().step(client.firstToken(request));
    return step.state === "refused" ? step.reason : step.state;
  };

  expect(reasonFor(1, Buffer.alloc(60_000, "a0020500", "hex"))).toBe(
    "it sent an invalid GSSAPI token: " +
      "A sequence in the DER data has more than the 16 values that are allowed.",
  );

  const realm = nodesIn(client.request()).findIndex(
    ({ content }) => String(content) === "HOME.TEST",
  );
  expect(reasonFor(realm, Buffer.alloc(60_000, "A"))).toBe(
    "it sent an invalid GSSAPI token: A name in the Kerberos message has 60000 bytes, " +
      "but at most 255 are allowed.",
  );
});

test("two principals never have the same name", () => {
  const nameOf = (...name: readonly (string | Buffer)[]): string => {
    const client = new KerberosClient({ key, timeMs, name });
    const login = newLogin();
    const first = login.step(client.firstToken());
    const step = first.state === "more" ? login.step(client.lastToken()) : first;
    return step.state === "done" ? (step.identities[0]?.id as string) : "refused";
  };

  expect(nameOf("zk", "host")).toBe("zk/host@HOME.TEST");
  expect(nameOf("zk/host")).toBe("refused");
  expect(nameOf("bob@OTHER.TEST")).toBe("refused");
  expect(nameOf("müller")).toBe("müller@HOME.TEST");

  // Not UTF-8: "müller" and "möller" in ISO 8859-1.
  expect(nameOf(Buffer.from("müller", "latin1"))).toBe("refused");
  expect(nameOf(Buffer.from("möller", "latin1"))).toBe("refused");
});

test("a client gets its own identity, not the one that it asks for", () => {
  const client = new KerberosClient({ key, timeMs });
  const login = newLogin();
  login.step(client.firstToken());
  const step = login.step(client.lastToken(1, "admin@HOME.TEST"));
  expect(step).toMatchObject({
    state: "done",
    identities: [{ scheme: "sasl", id: "alice@HOME.TEST" }],
  });
});
