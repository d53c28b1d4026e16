import { describe, expect, test } from "vitest";
import { ConfigError, parseConfig, problemOfConfiguration, withMyId } from "./config.ts";
import {
  ensembleConfigText,
  formatServerSpec,
  parseServerSpec,
} from "./ensemble/server-address.ts";

const ensemble = `
tickTime=2000
initLimit=10
syncLimit=5
dataDir=/var/lib/zoetrope
clientPort=2181
server.1=zoo1:2888:3888
server.2=zoo2:2888:3888
server.3=zoo3:2888:3888
`;

function failure(text: string, myid?: string | null): ConfigError {
  try {
    const parsed = parseConfig(text, "zoo.cfg");
    if (myid !== undefined) withMyId(parsed, myid);
  } catch (error) {
    if (error instanceof ConfigError) return error;
    throw error;
  }
  throw new Error("This configuration was accepted.");
}

describe("a standard zoo.cfg", () => {
  test("of an ensemble gives each server its role and the defaults of the administrator's guide", () => {
    const { config, warnings } = withMyId(parseConfig(ensemble, "zoo.cfg"), "2\n");

    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      serverId: 2,
      standalone: false,
      peerType: "participant",
      tickTimeMs: 2000,
      minSessionTimeoutMs: 4000,
      maxSessionTimeoutMs: 40_000,
      dataLogDir: "/var/lib/zoetrope",
      connectToLearnerMasterLimitTicks: 10,
      maxClientCnxns: 60,
      snapCount: null,
      preAllocSizeBytes: 65_536 * 1024,
      forceSync: true,
      fourLetterWordWhitelist: ["srvr"],
      juteMaxBuffer: 0xfffff,
    });

    expect(config.servers.map((server) => server.id)).toEqual([1, 2, 3]);
  });

  test("without server lines is a standalone server, which needs no myid", () => {
    const { config } = withMyId(parseConfig("dataDir=/d\nclientPort=2181", "zoo.cfg"), null);
    expect(config).toMatchObject({ standalone: true, serverId: 0, servers: [], tickTimeMs: 3000 });
  });

  test("with one server line is standalone too, unless standaloneEnabled=false", () => {
    const one = "dataDir=/d\nclientPort=2181\ninitLimit=5\nsyncLimit=2\nserver.1=a:1:2\n";
    expect(parseConfig(one, "zoo.cfg")).toMatchObject({
      config: { standalone: true },
      warnings: [
        "zoo.cfg: there is only one server line, so this server runs standalone, " +
          "without an ensemble.",
      ],
    });
    expect(parseConfig(`${one}standaloneEnabled=false`, "zoo.cfg").config.standalone).toBe(false);
  });

  test("without server.N lines is refused if standaloneEnabled=false, because three such servers would have separate histories", () => {
    const text = "dataDir=/d\nclientPort=2181\nstandaloneEnabled=false";
    expect(() => parseConfig(text, "zoo.cfg")).toThrow("expected at least one server.N line");
  });

  test("can contain Java's system properties with or without their prefix", () => {
    const text =
      `${ensemble}snapCount=77\nzookeeper.forceSync=no\n` +
      "zookeeper.4lw.commands.whitelist=stat, ruok\njute.maxbuffer=0x1fffff\n";
    expect(parseConfig(text, "zoo.cfg")).toMatchObject({
      config: {
        snapCount: 77,
        forceSync: false,
        fourLetterWordWhitelist: ["stat", "ruok", "srvr"],
        juteMaxBuffer: 0x1fffff,
      },
      warnings: [],
    });
  });

  test("can say whether a server without data counts as a new one", () => {
    expect(parseConfig(ensemble, "zoo.cfg").config).toMatchObject({
      autoCreate: true,
      trustEmptySnapshot: false,
    });
    const text = `${ensemble}db.autocreate=false\nzookeeper.snapshot.trust.empty=true\n`;
    expect(parseConfig(text, "zoo.cfg")).toMatchObject({
      config: { autoCreate: false, trustEmptySnapshot: true },
      warnings: [],
    });
  });

  test("can enable a trace, which is off by default", () => {
    expect(parseConfig(ensemble, "zoo.cfg").config.traceFile).toBeNull();
    const { config, warnings } = parseConfig(
      `${ensemble}zoetrope.traceFile=/tmp/s1.trace\n`,
      "zoo.cfg",
    );
    expect(config.traceFile).toBe("/tmp/s1.trace");
    expect(warnings).toEqual([]);
  });

  test("has the syntax of Java properties: comments, blanks, colons, continued lines", () => {
    const text = "# a comment\n! another\n dataDir : /d\\u0061ta \\\n   dir\r\nclientPort 2181\n";
    expect(parseConfig(text, "zoo.cfg").config).toMatchObject({
      dataDir: "/data dir",
      clientPort: 2181,
    });
  });

  test("uses the client address of its own server line", () => {
    const text = ensemble
      .replace("clientPort=2181\n", "")
      .replace("zoo3:2888:3888", "zoo3:2888:3888:observer;[::1]:2191");
    expect(withMyId(parseConfig(text, "zoo.cfg"), "3").config).toMatchObject({
      peerType: "observer",
      clientPort: 2191,
      clientPortAddress: "::1",
    });
    expect(withMyId(parseConfig(text, "zoo.cfg"), "1").config.clientPort).toBe(null);
  });
});

describe("server addresses", () => {
  const one = 1 as Parameters<typeof parseServerSpec>[0];
  test.each([
    [
      "host:2888:3888",
      { host: "host", quorumPort: 2888, electionPort: 3888, kind: "participant", client: null },
    ],
    ["[2001:db8::1]:2888:3888:observer", { host: "2001:db8::1", kind: "observer" }],
    ["h:2888:3888;2181", { client: { host: null, port: 2181 } }],
    [
      "h:2888:3888:PARTICIPANT;10.0.0.1:2181",
      { kind: "participant", client: { host: "10.0.0.1", port: 2181 } },
    ],
    ["h:2888:3888;", { client: null }],
    ["h:2888:3888;2181;2281", { client: { port: 2181 }, secureClient: { host: null, port: 2281 } }],
    ["h:2888:3888;;[::1]:2281", { client: null, secureClient: { host: "::1", port: 2281 } }],
    ["h:2888:3888;[::]:2181", { client: { host: null, port: 2181 } }],
  ])("%s", (text, spec) => {
    expect(parseServerSpec(one, text)).toMatchObject(spec);
  });

  test.each([
    "host",
    "host:2888",
    "host:2888:3888:leader",
    "host:0:3888",
    "host:2888:99999",
    ":1:2",
    "2001:db8::1:2888:3888",
    "[::1:1:2",
    "h:1:2;x:",
    "h:1:2;1;x:",
    "h:1:2;1;2;3",
  ])("%s is refused", (text) => {
    expect(parseServerSpec(one, text)).toBe(null);
  });

  test("are converted to the text of /zookeeper/config", () => {
    const { config } = parseConfig(
      ensemble.replace("zoo2:2888:3888", "[::1]:2888:3888:observer;2182"),
      "zoo.cfg",
    );
    expect(ensembleConfigText(config.servers, config.groups, config.weights, 0x1f)).toBe(
      "server.1=zoo1:2888:3888:participant\nserver.2=[::1]:2888:3888:observer;0.0.0.0:2182\n" +
        "server.3=zoo3:2888:3888:participant\nversion=1f",
    );
  });
});

describe("a wrong value prevents the start and is reported with key, line and expected value", () => {
  test.each([
    ["tickTime=soon", "tickTime", "an integer of at least 1 (ms)"],
    ["clientPort=70000", "clientPort", "a port from 1 to 65535, or 0 for none"],
    ["peerType=leader", "peerType", "participant or observer"],
    ["standaloneEnabled=1", "standaloneEnabled", "true or false"],
    ["electionAlg=1", "electionAlg", "3 (fast leader election), which is the only algorithm"],
    ["dynamicConfigFile=", "dynamicConfigFile", "a file with the server.N lines"],
    [
      "server.4=zoo4:2888",
      "server.4",
      "host:quorumPort:electionPort[:participant|observer]" +
        "[;[[clientHost:]clientPort][;[clientHost:]secureClientPort]], IPv6 addresses in brackets",
    ],
    ["server.x=zoo4:2888:3888", "server.x", "server.N with N an integer from 0 to 2147483647"],
    ["server.4=zoo4:2888:2888", "server.4", "two different ports for the quorum and the election"],
    [
      "server.257=zoo4:2888:3888",
      "server.257",
      "server ids that do not differ by a multiple of 256, " +
        "because servers 1 and 257 would assign the same session ids",
    ],
    ["weight.9=2", "weight.9", "the id of a server.N line"],
    ["group.1=1:9", "group.1", "only ids that have a server.N line, but there is no server.9"],
  ])("%s", (line, key, expected) => {
    expect(failure(`${ensemble}${line}`)).toMatchObject({ key, line: 10, expected });
  });

  test("in one sentence", () => {
    expect(failure("dataDir=/d\nclientPort=zero").message).toBe(
      "zoo.cfg line 2: clientPort=zero is wrong; expected a port from 1 to 65535, or 0 for none.",
    );
  });

  test.each([
    ["clientPort=2181", "dataDir"],
    ["dataDir=/d\nclientPortAddress=::1", "clientPort"],
    [ensemble.replace("initLimit=10", ""), "initLimit"],
    [ensemble.replace("syncLimit=5", ""), "syncLimit"],
  ])("and a missing one too (%#)", (text, key) => {
    expect(failure(text)).toMatchObject({ key, value: null });
  });

  test("a minimum session timeout above the maximum", () => {
    expect(failure(`${ensemble}minSessionTimeout=50000`)).toMatchObject({
      key: "minSessionTimeout",
      line: 10,
    });
  });

  test("a server that belongs to no group", () => {
    expect(failure(`${ensemble}group.1=1:2`)).toMatchObject({ key: "server.3", line: 9 });
  });

  test("a server id that would make session ids look like owners of TTL znodes", () => {
    expect(failure(`${ensemble}server.511=z:1:2\nextendedTypesEnabled=true`)).toMatchObject({
      key: "server.511",
    });
  });

  test("observers without participants, or on a standalone server", () => {
    expect(failure("dataDir=/d\nserver.1=a:1:2:observer")).toMatchObject({
      key: "server.1",
      line: 2,
    });
    expect(failure("dataDir=/d\nserver.1=a:1:2\nserver.2=b:1:2:observer")).toMatchObject({
      key: "server.2",
      line: 3,
    });
  });
});

describe("myid", () => {
  test("missing", () => {
    expect(failure(ensemble, null).message).toBe(
      "/var/lib/zoetrope/myid: myid is missing; " +
        "expected a file with this server's number, one of 1, 2, 3.",
    );
  });

  test("not a number, or not in the configuration", () => {
    expect(failure(ensemble, "one").message).toContain(
      "myid=one is wrong; expected the id of a server.N line",
    );
    expect(failure(ensemble, "4").message).toContain(
      "myid=4 is wrong; expected the id of a server.N line: 1, 2, 3",
    );
  });

  test("a server line that contradicts the client port", () => {
    expect(failure(ensemble.replace("zoo1:2888:3888", "zoo1:2888:3888;2199"), "1")).toMatchObject({
      key: "clientPort",
    });
    expect(failure(ensemble.replace("clientPort=2181", "clientPort=3888"), "1").message).toContain(
      "another port than server.1 uses for the election",
    );
  });
});

describe("an unknown key", () => {
  const parse = (line: string) => parseConfig(`${ensemble}${line}`, "zoo.cfg");

  test.for([
    "ssl.admin.trustStore.location=/ca.pem",
    "ssl.truststore.location=/ca.pem",
    "ssl.quorum.server.crl=true",
    "ssl.revocation.list=/revoked.crl",
    "zookeeper.ssl.server.clientAuth=need",
    "quorum.auth.observerRequireSasl=true",
    "ssl.server.hostnameVerification=true",
    "ssl.x509.subjectAllowList=CN=app",
    "sslquorum=true",
    "sslQuorom=true",
    "allowSaslFailedClient=false",
    "ssl.server.trustStore.loction=/ca.pem",
    "ssl.quorum.hostnameVerfication=true",
    "ssl.enableOCSP=true",
    "ssl.clientAuthentication=need",
    "sasl.required=true",
    "quorum.auth.enableSASL=true",
    "ip.whitelist=10.0.0.0/8",
  ])("prevents the start if it looks like a protection: %s", (line) => {
    expect(() => parse(line)).toThrow("might admit somebody whom you want to keep out");
  });

  test("prevents the start as a system property too", () => {
    const properties = new Map([["zookeeper.ssl.CRL", "true"]]);
    expect(() => parseConfig(ensemble, "zoo.cfg", undefined, properties)).toThrow(
      "Did you mean ssl.crl?",
    );
  });

  test.for([
    "ssl.sslProvider=JDK",
    "ssl.switch=on",
    "ssl.keyStore.keyPassword=secret",
    "ssl.trustStore.algorithm=PKIX",
    "ssl.quorum.server.crl=false",
    "ssl.admin.trustStore.location=",
    "sslQuorumReloadCertFiles=true",
    "client.certReload=true",
  ])("only causes a warning otherwise: %s", (line) => {
    expect(parse(line).warnings).toHaveLength(1);
  });
});

describe("warnings are given for", () => {
  const warnings = (line: string, myid = "1") =>
    withMyId(parseConfig(`${ensemble}${line}`, "zoo.cfg"), myid).warnings;

  test("unknown keys, those of Apache that have no effect here, and repeated ones", () => {
    expect(warnings("tickTimes=3")).toEqual([
      "zoo.cfg line 10: unknown key tickTimes is ignored. Did you mean tickTime?",
    ]);

    expect(warnings("zookeeper.tickTime=3")).toEqual([
      "zoo.cfg line 10: unknown key zookeeper.tickTime is ignored. Did you mean tickTime?",
    ]);
    expect(warnings("watchManagerName=x")).toEqual([
      "zoo.cfg line 10: watchManagerName is a setting of Apache ZooKeeper that has no effect here.",
    ]);

    expect(warnings("tickTime=3000")).toEqual([
      "zoo.cfg line 10: tickTime was already set on line 2; this line is used.",
    ]);
    expect(warnings("server.1=zoo4:2888:3888")).toEqual([
      "zoo.cfg line 10: server.1 was already set on line 7; this line is used.",
    ]);
  });

  test("several addresses of one server, which are ignored", () => {
    const text = `${ensemble}server.4=a:1:2|[::1]:3:4:observer;2181`;
    expect(() => parseConfig(text, "zoo.cfg")).toThrow(
      "true, because server.4 has several addresses",
    );

    const server = parseConfig(`${text}\nmultiAddress.enabled=true`, "zoo.cfg").config.servers[3]!;
    const others = [{ host: "::1", quorumPort: 3, electionPort: 4 }];
    expect(server).toMatchObject({
      host: "a",
      quorumPort: 1,
      others,
      kind: "observer",
      client: { port: 2181 },
    });
    expect(formatServerSpec(server)).toBe("a:1:2|[::1]:3:4:observer;0.0.0.0:2181");
  });

  test("two servers at one address", () => {
    expect(warnings("server.4=zoo1:3888:4888")[0]).toBe(
      "zoo.cfg line 10: zoo1:3888 is the quorum port of server.4, " +
        "but also the election port of server.1.",
    );
  });

  test("an observer with syncEnabled=false that may get a vote", () => {
    const observers = parseConfig(
      `${ensemble}syncEnabled=false\nserver.4=zoo4:2888:3888:observer`,
      "zoo.cfg",
    );
    expect(observers.warnings).toEqual([]);
    expect(["1", "4"].map((id) => withMyId(observers, id).config.syncEnabled)).toEqual([
      true,
      false,
    ]);

    const both = parseConfig(
      `${ensemble}zookeeper.observer.syncEnabled=false\nreconfigEnabled=true`,
      "zoo.cfg",
    );
    expect(both).toMatchObject({
      config: { syncEnabled: true },
      warnings: [
        "zoo.cfg: syncEnabled=false has no effect with reconfigEnabled=true, " +
          "because an observer may get a vote at any time.",
      ],
    });
  });

  test("an even number of voters, which has no advantage", () => {
    expect(warnings("server.4=zoo4:2888:3888")).toEqual([
      "zoo.cfg: 4 voters tolerate no more failed servers than 3 voters do.",
    ]);
  });

  test("a peerType that differs from its server.N line", () => {
    expect(warnings("peerType=observer")).toEqual([
      "zoo.cfg: peerType=observer is ignored, because the line server.1 gives this server " +
        "the role participant.",
    ]);
  });

  test("too few snapshots to keep", () => {
    const parsed = parseConfig(`${ensemble}autopurge.snapRetainCount=1`, "zoo.cfg");
    expect(parsed).toMatchObject({
      config: { snapRetainCount: 3 },
      warnings: [
        "zoo.cfg line 10: autopurge.snapRetainCount=1 is below the minimum, so it is raised to 3.",
      ],
    });
  });
});

describe("a wrong value with which Apache ZooKeeper starts", () => {
  const parsed = (line: string) => parseConfig(`${ensemble}${line}`, "zoo.cfg");

  test.each([
    ["forceSync=false", { forceSync: true }, "yes or no", "the default"],
    ["forceSync=NO", { forceSync: true }, "yes or no", "the default"],
    ["enforceQuota=yes", { enforceQuota: false }, "true or false", "false"],
    ["digest.enabled=1", { digestEnabled: false }, "true or false", "false"],
    ["maxClientCnxns=-1", { maxClientCnxns: 0 }, "an integer of at least 0 (0 = no limit)", "0"],
    ["tickTime=-5", { tickTimeMs: 3000 }, "an integer of at least 1 (ms)", "the default"],
    [
      "snapCount=many",
      { snapCount: null },
      "an integer of at least 2 (transactions)",
      "the default",
    ],
    ["preAllocSize=8", { preAllocSizeBytes: 65_536 }, "an integer of KiB from 64 to 2097151", "64"],
    [
      "jute.maxbuffer=1M",
      { juteMaxBuffer: 0xfffff },
      "a number of bytes, decimal or 0x…, from 1024 to 268435456",
      "the default",
    ],
    [
      "4lw.commands.whitelist=ruok,Stat,sync",
      { fourLetterWordWhitelist: ["ruok", "sync", "srvr"] },
      "a comma separated list of four-letter words, or *",
      "what is understood of it",
    ],
  ])("%s is replaced by the same, and told", (line, settings, expected, instead) => {
    const { config, warnings } = parsed(line);
    expect(config).toMatchObject(settings);
    expect(warnings.at(-1)).toBe(
      `zoo.cfg line 10: ${line} is wrong; expected ${expected}. ` + `Instead, ${instead} is used.`,
    );
  });

  test("is not printed if it may be a password", () => {
    const { config, warnings } = parsed("DigestAuthenticationProvider.superDigest=super:secret");
    expect(config.superDigest).toBe(null);
    expect(warnings[0]).toMatch(
      /^zoo.cfg line 10: DigestAuthenticationProvider.superDigest=… is wrong; expected user:/,
    );
  });
});

test("local sessions are only for ensembles, because a standalone server's sessions survive its restart", () => {
  const line = "localSessionsEnabled=true";
  expect(parseConfig(`${ensemble}${line}`, "zoo.cfg").config.localSessionsEnabled).toBe(true);
  const { config, warnings } = parseConfig(`dataDir=/d\nclientPort=2181\n${line}`, "zoo.cfg");
  expect(config.localSessionsEnabled).toBe(false);
  expect(warnings).toEqual([
    "zoo.cfg: localSessionsEnabled has no effect, because this server is standalone.",
  ]);
});

test("the super user may have any name", () => {
  const superDigest = "admin:D/InIHSb7yEEbrWz8b9l71RjZJU=";
  const text = `${ensemble}DigestAuthenticationProvider.superDigest=${superDigest}`;
  expect(parseConfig(text, "zoo.cfg")).toMatchObject({ config: { superDigest }, warnings: [] });
});

test.each([
  ["zookeeper.ssl.ocsp=TRUE", "false"],
  ["ssl.quorum.ocsp=true", "0"],
  ["ssl.ocsp=yes", "no"],
  ["ssl.authProvider=own", "x509"],
  ["ssl.quorum.context.supplier.class=com.example.Context", ""],
] as const)(
  "%s requests unsupported protection, so the server does not start",
  (line, harmless) => {
    expect(failure(`${ensemble}${line}`).message).toMatch(
      /^zoo.cfg line 10: .* is not supported yet, and without it /,
    );
    expect(
      parseConfig(`${ensemble}${line.replace(/=.*/, `=${harmless}`)}`, "zoo.cfg").config.serverId,
    ).toBe(0);
  },
);

describe("incomplete protection prevents the start", () => {
  test.each([
    [
      "sslQuorum=true\nssl.quorum.keyStore.location=k.pem",
      "ssl.quorum.trustStore.location is missing",
    ],
    ["enforce.auth.enabled=true", "enforce.auth.schemes is missing"],
    [
      "enforce.auth.enabled=true\nenforce.auth.schemes=kerberos",
      'an authProvider for "kerberos" in enforce.auth.schemes is missing',
    ],
    [
      "admin.needClientAuth=true\nadmin.forceHttps=true",
      "ssl.quorum.trustStore.location is missing",
    ],
    [
      "admin.needClientAuth=true\nssl.quorum.trustStore.location=t.pem",
      "admin.forceHttps=true is missing",
    ],
    ["admin.serverAddress=127.0.0.1 # local", "admin.serverAddress=127.0.0.1 # local is wrong"],
    ["zoetrope.ssl.crl.location=l.crl", "ssl.crl=true is missing"],
    ["zoetrope.ssl.quorum.crl.location=l.crl\nssl.crl=true", "ssl.quorum.crl=true is missing"],
    ["ssl.quorum.allowReverseDnsLookup=no", "allowReverseDnsLookup=no is wrong"],
    ["ssl.clientAuth=ned", "ssl.clientAuth=ned is wrong"],
    ["authProvider.1=com.example.Custom", "authProvider.1=com.example.Custom is wrong"],
  ])("%s", (lines, message) => {
    expect(failure(`${ensemble}${lines}`).message).toContain(message);
  });

  test.each([
    ["enforce.auth.enabled", "yes", "no"],
    ["sessionRequireClientSASLAuth", "true # for all", "0"],
    ["admin.forceHttps", "on", "OFF"],
    ["admin.needClientAuth", "1", "0"],
    ["audit.enable", '"true"', "no"],
    ["admin.enableServer", "false # not needed", "yes"],
  ])("%s=%s would do the opposite of what it says", (key, wrong, harmless) => {
    expect(failure(`${ensemble}${key}=${wrong}`).message).toContain(`${key}=${wrong} is wrong`);
    expect(parseConfig(`${ensemble}${key}=${harmless}`, "zoo.cfg").warnings).toHaveLength(1);
  });

  test.each([
    ["", "127.0.0.1"],
    ["admin.serverPort=9090", "127.0.0.1"],
    ["admin.enableServer=", "127.0.0.1"],
    ["admin.enableServer=true", null],
    ["zookeeper.admin.enableServer=true", null],
    ["admin.serverAddress=0.0.0.0", null],
    ["admin.serverAddress=10.0.0.1", "10.0.0.1"],
  ])("other hosts reach the AdminServer only on request: with %j it is on %s", (line, address) => {
    expect(parseConfig(`${ensemble}${line}`, "zoo.cfg").config.adminAddress).toBe(address);
  });

  test("admin.enableServer=no opens no port", () => {
    expect(parseConfig(`${ensemble}admin.enableServer=no`, "zoo.cfg").config.adminEnabled).toBe(
      false,
    );
  });

  test("schemes that are not enforced cause a warning", () => {
    const { warnings } = parseConfig(`${ensemble}enforce.auth.schemes=sasl`, "zoo.cfg");
    expect(warnings).toEqual([expect.stringContaining("has no effect until")]);
  });

  test("a login between servers needs a password", () => {
    const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    const jaas =
      `QuorumServer { ${module} user_zk="pw"; }; ` + `QuorumLearner { ${module} username="zk"; };`;
    const lines =
      "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\n" +
      "java.security.auth.login.config=jaas";
    expect(() => parseConfig(ensemble + lines, "zoo.cfg", () => jaas)).toThrow(
      "jaas: password is missing",
    );
  });

  test("protection that has no effect in Apache either causes a warning", () => {
    const lines =
      "admin.needClientAuth=true\nadmin.portUnification=true\nssl.quorum.trustStore.location=t.pem";
    expect(parseConfig(ensemble + lines, "zoo.cfg").warnings).toEqual([
      expect.stringContaining("admin.needClientAuth protects nothing"),
    ]);
  });

  test("any word but true turns snapshot and restore off, as in Apache", () => {
    const { config } = parseConfig(
      `${ensemble}admin.snapshot.enabled=no\nadmin.restore.enabled=off`,
      "zoo.cfg",
    );
    expect(config).toMatchObject({ adminSnapshotEnabled: false, adminRestoreEnabled: false });
  });

  // As Apache's, which its clients' suites rely on.
  test("a server that no client can log in to starts with a warning", () => {
    const { config, warnings } = parseConfig(
      `${ensemble}sessionRequireClientSASLAuth=true`,
      "zoo.cfg",
    );
    expect(config.enforcedAuthSchemes).toEqual(["sasl"]);
    expect(warnings).toEqual([
      expect.stringContaining("clients must authenticate with SASL, but none can"),
    ]);
  });

  test("users are read from a JAAS file or a list", () => {
    const files: Record<string, string> = {
      jaas:
        "Server { org.apache.zookeeper.server.auth.DigestLoginModule required " +
        'user_bob="secret"; };',
      users: "ann=known\nbob=other",
      nobody: "# ann=known",
    };

    const usersIn = (lines: string) =>
      parseConfig(`${ensemble}${lines}`, "zoo.cfg", (file) => String(files[file])).config.saslUsers;

    expect(usersIn("java.security.auth.login.config=jaas")).toEqual(new Map([["bob", "secret"]]));
    expect(usersIn("zoetrope.sasl.users=users")).toEqual(
      new Map([
        ["ann", "known"],
        ["bob", "other"],
      ]),
    );

    expect(usersIn("")).toBeNull();
    expect(() => usersIn("sessionRequireClientSASLAuth=true\nzoetrope.sasl.users=nobody")).toThrow(
      "a SASL user in nobody is missing",
    );
  });
});

describe("a separate file with the dynamic configuration", () => {
  const servers =
    "server.1=a:2888:3888:participant;2181\nserver.2=b:2888:3888;2182\n" +
    "server.3=c:2888:3888:observer;2183\n";
  const main = (file: string) =>
    `dataDir=/d\ninitLimit=5\nsyncLimit=2\nreconfigEnabled=true\ndynamicConfigFile=${file}`;

  test("is read with its version and the clients' addresses", () => {
    const asked: string[] = [];
    const read = (file: string) => {
      asked.push(file);
      return servers;
    };

    const { config } = withMyId(
      parseConfig(main("/conf/zoo.cfg.dynamic.100000003"), "zoo.cfg", read),
      "2",
    );

    expect(asked).toEqual(["/conf/zoo.cfg.dynamic.100000003"]);
    expect(config).toMatchObject({
      standalone: false,
      membershipVersion: 0x100000003,
      clientPort: 2182,
    });
    expect(config.servers.map(({ id, kind }) => [id, kind])).toEqual([
      [1, "participant"],
      [2, "participant"],
      [3, "observer"],
    ]);

    expect(
      parseConfig(main("/conf/dynamic"), "zoo.cfg", () => `${servers}version=1a`).config
        .membershipVersion,
    ).toBe(26);
  });

  test("is refused if it names no server, for example because it was emptied", () => {
    for (const text of ["", "version=100000003\n"]) {
      expect(() => parseConfig(`${main("dyn")}\nclientPort=2181`, "zoo.cfg", () => text)).toThrow(
        "zoo.cfg line 5: dynamicConfigFile=dyn is wrong; " +
          "expected a file with server.N lines, but this file has none.",
      );
    }
  });

  test("must contain nothing else, and there can be only one", () => {
    const read = () => `${servers}clientPort=2181`;
    expect(() => parseConfig(main("dyn"), "zoo.cfg", read)).toThrow(
      "dyn line 4: clientPort=2181 is wrong; " +
        "expected nothing but server.N, group.N, weight.N and version=<hex>.",
    );
    expect(() => parseConfig(`${main("dyn")}\n${servers}`, "zoo.cfg", () => servers)).toThrow(
      "zoo.cfg line 6: server.1=… is wrong; expected the server.N lines only in dyn, ",
    );
  });
});

test.for([
  [256, 176, [72, 54, 64]],
  [1024, 560, [360, 270, 256]],
  [65_536, 4144, [2000, 1500, 512]],
] as const)(
  "the limits follow a memory of %i MiB and a heap of %i MiB, unless they are set",
  ([all, heap, limits]) => {
    const memory = { processBytes: all * 2 ** 20, heapBytes: heap * 2 ** 20 };
    const limitsOf = (lines: string) => {
      const text = `dataDir=/d\nclientPort=1\n${lines}`;
      const { config } = parseConfig(text, "zoo.cfg", undefined, undefined, undefined, memory);
      return [config.clientMemoryBytes, config.watchMemoryBytes, config.learnerMemoryBytes].map(
        (it) => it / 2 ** 20,
      );
    };
    expect(limitsOf("")).toEqual(limits);
    expect(limitsOf("zoetrope.clientMemory=2097152")[0]).toBe(2);
  },
);

describe("autopurge.purgeInterval", () => {
  const line = (value: string) => `${ensemble}autopurge.purgeInterval=${value}`;

  test.each([
    ["2", 7_200_000],
    ["500ms", 500],
    ["90S", 90_000],
    ["30m", 1_800_000],
    ["1h", 3_600_000],
    ["30d", 2_592_000_000],
    ["-1d", 0],
  ])("%s is %d ms", (value, ms) => {
    expect(parseConfig(line(value), "zoo.cfg").config.purgeIntervalMs).toBe(ms);
  });

  test.each(["1w", "1.5h", "h", "1 h"])("%s is refused", (value) => {
    expect(failure(line(value)).message).toContain("the unit ms, s, m, h or d");
  });
});

describe("a server line with a port for TLS", () => {
  const KEY_STORE = "ssl.keyStore.location=k\nssl.trustStore.location=t\n";
  const start = (ports: string, more: string, myid = "1") => {
    const members = `server.1=a:2888:3888${ports}\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n`;
    const text = `dataDir=d\ninitLimit=5\nsyncLimit=2\n${members}${more}`;
    return withMyId(parseConfig(text, "zoo.cfg"), myid).config;
  };

  test("gives that port to its own server only", () => {
    expect(start(";;a:2281", KEY_STORE)).toMatchObject({
      clientPort: null,
      secureClientPort: 2281,
      secureClientPortAddress: "a",
      aclSchemes: expect.arrayContaining(["x509"]),
    });
    expect(start(";;a:2281", "", "2").secureClientPort).toBe(null);
  });

  test.each([
    [";2181;2281", `${KEY_STORE}secureClientPort=2282`, "the client address of server.1"],
    [";2181;2181", KEY_STORE, "different ports for plain and TLS clients"],
    [";;2888", KEY_STORE, "another port than server.1 uses for the quorum"],
  ])("%s is refused if it cannot work (%#)", (ports, more, message) => {
    expect(() => start(ports, more)).toThrow(message);
  });
});

test.for([
  [
    "ssl.enabledProtocols=TLSv1.2 , TLSv1.3",
    { clientTls: { enabledProtocols: ["TLSv1.2", "TLSv1.3"] } },
  ],
  ["admin.commandURL=/zk/commands//", { adminCommandUrl: "/zk/commands" }],
  ["connection_throttle_drop_increase=0.25", { throttleDropIncrease: 0.25 }],
  ["connection_throttle_drop_increase=.5", { throttleDropIncrease: 0.5 }],
  ["connection_throttle_drop_increase=1", { throttleDropIncrease: 1 }],
] as const)("%s is understood", ([line, expected]) => {
  expect(parseConfig(`${ensemble}${line}`, "zoo.cfg").config).toMatchObject(expected);
});

// Each request of a reconfig is short enough, but many of them can add up.
test("a reconfig may not make the configuration longer than 65,536 characters", () => {
  const settings = {
    standaloneEnabled: false,
    multiAddressEnabled: false,
    extendedTypesEnabled: false,
  };
  const ofLength = (length: number) => "server.1=a:2888:3888;2181\n".padEnd(length, "\n");

  expect(problemOfConfiguration(ofLength(65_536), settings)).toBeNull();
  expect(problemOfConfiguration(ofLength(65_537), settings)).toContain("more than 65536");
});

test.each(["sslQuorum", "quorum.auth.serverRequireSasl"])(
  "the protection %s stops the start if only a flag sets it, where it has no effect",
  (key) => {
    const flags = new Map([[`zookeeper.${key}`, "true"]]);
    const start = (lines: string) =>
      parseConfig(`dataDir=/d\n${lines}`, "zoo.cfg", undefined, flags);

    expect(() => start("")).toThrow(`Set ${key} in zoo.cfg.`);
    expect(start(`${key}=true`).warnings).toContainEqual(expect.stringContaining("is ignored"));
  },
);

test.each(["zookeper", "Zookeeper"])(
  "a protection with the prefix %s stops the start",
  (prefix) => {
    const flags = new Map([[`${prefix}.sessionRequireClientSASLAuth`, "true"]]);
    expect(() => parseConfig("dataDir=/d", "zoo.cfg", undefined, flags)).toThrow(
      "seems to set a required protection",
    );
  },
);
