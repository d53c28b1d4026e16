import { describe, expect, test } from "vitest";
import type { Id } from "../../../spec/vocabulary.ts";
import { simCryptography as cryptography } from "../../testing/host/sim-cryptography.ts";
import { type AuthConfig, Authentication } from "./authentication.ts";

const remote = { host: "10.1.2.3", port: 4 };

function authentication(config: Partial<AuthConfig> = {}): Authentication {
  const defaults: AuthConfig = {
    digestLogins: true,
    digestAlgorithm: "sha1",
    superDigest: null,
    ensembleNames: null,
    authProviders: new Map(),
    saslUsers: null,
    kerberos: null,
    saslSuperUsers: [],
    x509SuperUser: null,
    enforcedAuthSchemes: [],
    allowSaslFailedClients: false,
  };
  return new Authentication({ ...defaults, ...config }, cryptography, { wallMs: () => 0 });
}

describe("authentication", () => {
  // The example in Apache's documentation of the super user: super:test.
  const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";

  test("by digest gives the same user and hash as in Apache", () => {
    expect(authentication().prove("digest", Buffer.from("super:test"), remote)).toEqual([
      { scheme: "digest", id: superDigest },
    ]);
  });

  test("as the super user also gives the id that bypasses ACLs", () => {
    expect(
      authentication({ superDigest }).prove("digest", Buffer.from("super:test"), remote),
    ).toEqual([
      { scheme: "super", id: "" },
      { scheme: "digest", id: superDigest },
    ]);
  });

  test("includes colons in the password", () => {
    const idOf = (credentials: string) => {
      const ids = authentication().prove("digest", Buffer.from(credentials), remote);
      return Array.isArray(ids) ? (ids as readonly Id[])[0]?.id : undefined;
    };
    expect(idOf("ann:a:b")).not.toBe(idOf("ann:a"));
    expect(idOf("ann:a:b")).toMatch(/^ann:[^:]+$/);
  });

  test("by address is refused, as are unknown schemes; the address is always an identity", () => {
    expect(authentication().prove("ip", Buffer.alloc(0), remote)).toEqual([
      { scheme: "ip", id: "10.1.2.3" },
    ]);
    expect(authentication().prove("world", Buffer.from("anyone"), remote)).toBeNull();
  });

  test("requires only one of the enforced schemes", () => {
    const ip = authentication().identitiesOf(remote, null);
    expect(authentication().admits(ip)).toBe(true);
    expect(authentication({ enforcedAuthSchemes: ["sasl", "x509"] }).admits(ip)).toBe(false);
    expect(
      authentication({ enforcedAuthSchemes: ["sasl", "x509"] }).admits([
        { scheme: "x509", id: "CN=ann" },
      ]),
    ).toBe(true);
  });

  test("uses the configured hash algorithm, and no digest if it is disabled", () => {
    const login = (config: Partial<AuthConfig>) =>
      authentication(config).prove("digest", Buffer.from("ann:secret"), remote);
    const id = `ann:${cryptography.hash("sha256", Buffer.from("ann:secret")).toString("base64")}`;
    expect(login({ digestAlgorithm: "sha256" })).toEqual([{ scheme: "digest", id }]);
    expect(login({ digestAlgorithm: "sha256", superDigest: `bob:x,${id}` })).toContainEqual({
      scheme: "super",
      id: "",
    });
    expect(login({ digestLogins: false })).toBeNull();
  });

  test("with a wrong ensemble name disconnects the client without an authentication error", () => {
    const asks = (name: string, ensembleNames: readonly string[] | null) =>
      authentication({ ensembleNames }).prove("ensemble", Buffer.from(name), remote);
    expect(asks("east", ["east", "west"])).toEqual([]);
    expect(asks("north", ["east", "west"])).toBe("wrongEnsemble");
    expect(asks("", ["east"])).toEqual([]);
    expect(asks("north", [])).toEqual([]);
    expect(asks("east", null)).toBeNull();
  });
});

test.for<[string, () => unknown, string[] | null]>([
  ["two ids", () => ["ann", "staff"], ["ann", "staff"]],
  ["no id", () => [], null],
  ["an empty id", () => ["ann", ""], null],
  ["a number", () => [1], null],
  ["a text instead of a list", () => "ann", null],
  ["a promise", () => Promise.reject(new Error("later")), null],
  ["an exception", () => JSON.parse("{"), null],
])("a login by a provider that gives %s", ([, authenticate, ids]) => {
  const authProviders = new Map([["own", { authenticate } as never]]);
  const proved = authentication({ authProviders }).prove("own", Buffer.alloc(0), remote);

  expect(proved).toEqual(ids?.map((id) => ({ scheme: "own", id })) ?? null);
});
