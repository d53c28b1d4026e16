import { expect, test } from "vitest";
import {
  encode,
  KerberosClient,
  type KerberosClientOptions,
} from "../../../../harness/wire/kerberos-client.ts";
import { simCryptography } from "../../../testing/host/sim-cryptography.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import type { ServiceKey } from "../../config/security/keytab.ts";
import { KerberosService } from "./service.ts";

const timeMs = Date.UTC(2026, 11, 24, 20);
const SERVICE = "zookeeper/zk.test@HOME.TEST";

/** Each version has other bytes. */
function keyOf(version: number, principal = SERVICE): ServiceKey {
  return { principal, version, type: 18, value: Buffer.alloc(32, version) };
}

function serviceWith(
  keys: readonly ServiceKey[],
  principal: string | null = null,
  keytab: KerberosLogin["keytab"] = { file: "keytab", keys, problem: null },
): KerberosService {
  const names = {
    defaultRealm: "HOME.TEST",
    nameRules: [],
    removesHost: false,
    removesRealm: false,
  };
  const login: KerberosLogin = { keytab, principal, ...names };
  return new KerberosService(login, simCryptography);
}

/** The client's name, or why its ticket was refused. */
function accept(
  service: KerberosService,
  key: ServiceKey,
  more: Partial<KerberosClientOptions> = {},
): string {
  const client = new KerberosClient({ key, timeMs, ...more });
  const result = service.accept(encode(client.request()), more.timeMs ?? timeMs);
  return typeof result === "string" ? result : result.principal;
}

test("the key that fits is used, whichever version the ticket or the keytab names", () => {
  const service = serviceWith([keyOf(1), keyOf(2), keyOf(3)]);
  for (const [at, version] of [1, 2, 3, null, 9].entries()) {
    expect(accept(service, keyOf(2), { version, timeMs: timeMs + at })).toBe("alice@HOME.TEST");
  }
  expect(accept(service, keyOf(4))).toBe(`the keytab has no key of version 4 for ${SERVICE}`);
  expect(accept(service, keyOf(4), { version: 3 })).toContain("was made with another key");
});

test("a ticket for an alias of the account is accepted, because it has the same key", () => {
  const key = keyOf(2);
  const alias = { ...key, principal: "zookeeper/alias.test@HOME.TEST" };
  expect(accept(serviceWith([key]), alias)).toBe("alice@HOME.TEST");
  expect(accept(serviceWith([key], SERVICE), alias)).toBe("alice@HOME.TEST");
});

test("a key for another service in the same keytab is not accepted", () => {
  const other = keyOf(1, "solr/zk.test@HOME.TEST");
  const keys = [keyOf(2), other];
  expect(accept(serviceWith(keys), other)).toBe("alice@HOME.TEST");
  expect(accept(serviceWith(keys, SERVICE), other)).toContain("which is not this service");
  // Anybody can change the name of the service in a request.
  expect(accept(serviceWith(keys, SERVICE), { ...other, principal: SERVICE })).toContain(
    "has no key of version 1",
  );
});

test("after a change of the keytab, its old keys are not accepted, and a problem with it is named", () => {
  const keytab = { file: "keytab", keys: [keyOf(1)], problem: null as string | null };
  const service = serviceWith([], null, keytab);
  expect(accept(service, keyOf(1))).toBe("alice@HOME.TEST");
  keytab.keys = [keyOf(2)];
  expect(accept(service, keyOf(2), { timeMs: timeMs + 1 })).toBe("alice@HOME.TEST");
  expect(accept(service, keyOf(1), { timeMs: timeMs + 2 })).toContain("no key of version 1");
  keytab.problem = "permission denied";
  expect(accept(service, keyOf(2), { timeMs: timeMs + 3 })).toBe("alice@HOME.TEST");
  expect(accept(service, keyOf(3), { timeMs: timeMs + 4 })).toMatch(
    /version 3 .*permission denied/,
  );
});

test("an anonymous ticket and a postdated one are refused", () => {
  const service = serviceWith([keyOf(1)]);
  expect(accept(service, keyOf(1), { name: ["WELLKNOWN", "ANONYMOUS"] })).toContain(
    "proves no identity",
  );
  expect(accept(service, keyOf(1), { flags: 0x01000000 })).toContain("was postdated");
});
