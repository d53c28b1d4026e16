/** Logins recorded with a KDC of MIT Kerberos 1.20. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { simCryptography } from "../../../testing/host/sim-cryptography.ts";
import { parseNameRules } from "../../config/keys/auth-to-local.ts";
import type { KerberosLogin } from "../../config/security/kerberos-login.ts";
import { Keytab } from "../../config/security/keytab.ts";
import type { AuthStep } from "../auth-exchange.ts";
import { GssapiLogin, userName } from "./gssapi-login.ts";
import { KerberosService } from "./service.ts";

interface Recorded {
  readonly client: string;
  /** Base64. */
  readonly keytab: string;
  /** Wall clock at the first token. */
  readonly timeMs: number;
  /** The client's tokens, in base64. */
  readonly tokens: readonly string[];
}

const recorded = JSON.parse(
  readFileSync(new URL("fixtures/logins.json", import.meta.url), "utf8"),
) as readonly Recorded[];
const [first, , mutual] = recorded as [Recorded, Recorded, Recorded];
const MINUTE_MS = 60_000;

function serviceOf(recording: Recorded, login: Partial<KerberosLogin> = {}): KerberosService {
  const keytab = new Keytab("keytab", Buffer.from(recording.keytab, "base64"));
  const rest = { principal: null, defaultRealm: "", nameRules: parseNameRules("DEFAULT") ?? [] };
  return new KerberosService(
    { keytab, ...rest, removesHost: false, removesRealm: false, ...login },
    simCryptography,
  );
}

/** The result of the last token, or of the first one that ends the login. */
function play(service: KerberosService, tokens: readonly Buffer[], wallMs: number): AuthStep {
  const login = new GssapiLogin(service, simCryptography, { wallMs: () => wallMs }, (id) => [
    { scheme: "sasl", id },
  ]);
  let step: AuthStep = { state: "refused", reason: "no token" };
  for (const token of tokens) {
    step = login.step(token);
    if (step.state !== "more") return step;
  }
  return step;
}

const tokensOf = ({ tokens }: Recorded): Buffer[] =>
  tokens.map((token) => Buffer.from(token, "base64"));
const reason = (step: AuthStep): string => (step.state === "refused" ? step.reason : step.state);

describe.each(recorded)("the login of $client", (login) => {
  test("proves who the client is, once", () => {
    const service = serviceOf(login);
    const identity = { scheme: "sasl", id: expect.stringMatching(/^alice@[A-Z]+\.TEST$/) };
    expect(play(service, tokensOf(login), login.timeMs)).toEqual({
      state: "done",
      reply: null,
      identities: [identity],
    });
    expect(reason(play(service, tokensOf(login), login.timeMs + MINUTE_MS))).toMatch(
      /^alice@.*'s Kerberos authenticator was sent twice/,
    );
  });

  test("is refused if the clocks differ too much, or the ticket has ended", () => {
    for (const [lateMs, why] of [
      [6 * MINUTE_MS, "differs by 36"],
      [-6 * MINUTE_MS, "is valid from 2026-12-2"],
      [48 * 60 * MINUTE_MS, "is valid from 2026-12-2"],
    ] as const) {
      expect(reason(play(serviceOf(login), tokensOf(login), login.timeMs + lateMs))).toContain(why);
    }
  });

  test("is refused if any byte of it is changed, or the end of a token is missing", () => {
    const { timeMs } = login;
    const whole = tokensOf(login);

    for (const [index, token] of whole.entries()) {
      for (let at = 0; at < token.length; at++) {
        // Options of the request, and a ticket's key version for a service with a single key, are
        // not protected.
        const changed = Buffer.from(token);
        changed[at]! ^= 0x5a;

        const step = play(serviceOf(login), whole.with(index, changed), timeMs);
        if (step.state !== "refused") {
          expect(step).toMatchObject({ state: "done", identities: [{ scheme: "sasl" }] });
        }

        expect(play(serviceOf(login), whole.with(index, token.subarray(0, at)), timeMs).state).toBe(
          "refused",
        );
      }
    }
  });
});

test("only tickets for the configured service are accepted", () => {
  const other = serviceOf(first, { principal: "zookeeper/other@OLD.TEST" });
  const why = "a client has a ticket for zookeeper/zk.test@OLD.TEST, which is not this service";
  expect(reason(play(other, tokensOf(first), first.timeMs))).toBe(why);
  expect(reason(play(serviceOf(mutual), tokensOf(first), first.timeMs))).toBe(why);
});

test("the end of another login proves nothing", () => {
  const [ticket] = tokensOf(first);
  const end = tokensOf(mutual).at(-1);
  expect(reason(play(serviceOf(first), [ticket as Buffer, end as Buffer], first.timeMs))).toContain(
    "could not prove",
  );
});

function nameOf(
  principal: string,
  removed: Partial<KerberosLogin> = {},
  rules = "DEFAULT",
): string {
  const keys = { keytab: { file: "", keys: [], problem: null }, principal: null };
  const names = {
    defaultRealm: "HOME",
    nameRules: parseNameRules(rules) ?? [],
    removesHost: false,
  };
  return userName(principal, { ...keys, ...names, removesRealm: false, ...removed });
}

const SHORT = { removesHost: true, removesRealm: true };

test("host and realm are part of the name unless they are removed", () => {
  expect(nameOf("solr/host1@HOME")).toBe("solr/host1@HOME");
  expect(nameOf("solr/host1@HOME", { removesHost: true })).toBe("solr@HOME");
  expect(nameOf("solr/host1@HOME", { removesRealm: true })).toBe("solr/host1");
  expect(nameOf("solr/host1@HOME", SHORT)).toBe("solr");
});

test("a user of another realm does not get the short name of a user of this realm, unless a rule says so", () => {
  expect(nameOf("alice@HOME", SHORT)).toBe("alice");
  expect(nameOf("alice@AWAY", SHORT)).toBe("alice@AWAY");
  expect(nameOf("alice/admin@AWAY", SHORT)).toBe("alice/admin@AWAY");
  expect(nameOf("alice@AWAY", SHORT, "RULE:[1:$1@$0](.*@AWAY)s/@.*/-away/ DEFAULT")).toBe(
    "alice-away",
  );
});

test("a name with three parts is not shortened", () => {
  expect(nameOf("a/b/c@HOME", SHORT)).toBe("a/b/c@HOME");
});
