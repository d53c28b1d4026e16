/**
 * Answers are compared with recordings of Apache ZooKeeper 3.8.0 in the same situation, line by
 * line.
 */
import { Buffer } from "node:buffer";
import { describe, expect, test } from "vitest";
import { exampleServer, memberConfig } from "../../../harness/in-memory/example-server-view.ts";
import { FULL_VERSION } from "../../common/version.ts";
import { parseConfig, type ServerConfig } from "../config/config.ts";
import { FourLetterWords } from "./four-letter-words.ts";
import { printJson } from "./json.ts";
import type { ServingMode } from "./view.ts";

const NOTHING = Buffer.alloc(0);

const ask = (word: string, mode: ServingMode | null = "standalone", config?: ServerConfig) =>
  new FourLetterWords(exampleServer(mode, config)).answer(word, NOTHING);

describe("every word gives the same answer as in Apache ZooKeeper", () => {
  test.each([
    ["ruok", "imok"],
    ["isro", "rw"],
    ["crst", "Connection stats reset.\n"],
    ["srst", "Server stats reset.\n"],
    ["dirs", "datadir_size: 1234\nlogdir_size: 67109337\n"],
    ["gtmk", "306"],
    ["hash", "80: 4061445261\n100: -2\n"],
    ["wchs", "2 connections watching 2 paths\nTotal watches:3\n"],
    ["wchc", "0x1000012dbfc0000\n\t/q\n\t/a/b\n0x1000012dbfc0001\n\t/a/b\n\n"],
    ["wchp", "/q\n\t0x1000012dbfc0000\n/a/b\n\t0x1000012dbfc0000\n\t0x1000012dbfc0001\n\n"],
    ["envi", `Environment:\nzookeeper.version=${FULL_VERSION}\nhost.name=localhost\n`],
  ])("%s", (word, text) => {
    expect(ask(word)).toBe(text);
  });

  test("srvr", () => {
    expect(ask("srvr")).toBe(`Zookeeper version: ${FULL_VERSION}
Latency min/avg/max: 0/2.5/7
Received: 16
Sent: 15
Connections: 3
Outstanding: 0
Zxid: 0x6
Mode: standalone
Node count: 9
`);
  });

  test("srvr on a leader also shows the proposal sizes", () => {
    const text = ask("srvr", "leader", memberConfig)!;
    expect(text.split("\n").slice(-5)).toEqual([
      "Zxid: 0x100000012",
      "Mode: leader",
      "Node count: 9",
      "Proposal sizes last/min/max: 48/48/89",
      "",
    ]);
  });

  test("stat lists the connections after the version", () => {
    expect(ask("stat")).toContain(`Zookeeper version: ${FULL_VERSION}
Clients:
 /127.0.0.1:34754[0](queued=0,recved=1,sent=0)
 /127.0.0.1:34700[1](queued=0,recved=11,sent=10)
 /127.0.0.1:34706[1](queued=0,recved=0,sent=0)

Latency min/avg/max: 0/2.5/7
`);
  });

  test("cons shows more details for connections with a session", () => {
    expect(ask("cons")).toBe(
      " /127.0.0.1:34754[0](queued=0,recved=1,sent=0)\n" +
        " /127.0.0.1:34700[1](queued=0,recved=11,sent=10," +
        "sid=0x1000012dbfc0000,lop=GETC,est=1795377139277,to=10000," +
        "lcxid=0xa,lzxid=0x5,lresp=1240010,llat=7,minlat=0,avglat=3,maxlat=7)\n" +
        " /127.0.0.1:34706[1](queued=0,recved=0,sent=0," +
        "sid=0x1000012dbfc0001,lop=PING,est=1795377139277,to=10000," +
        "lcxid=0xfffffffffffffffe,lzxid=0x6,lresp=1240023,llat=0,minlat=0,avglat=0,maxlat=0)\n\n",
    );
  });

  test("conf of a standalone server", () => {
    expect(ask("conf")).toBe(`clientPort=21810
secureClientPort=-1
dataDir=/data/version-2
dataDirSize=1234
dataLogDir=/data/version-2
dataLogSize=67109337
tickTime=2000
maxClientCnxns=60
minSessionTimeout=4000
maxSessionTimeout=40000
clientPortListenBacklog=-1
serverId=0
`);
  });

  test("conf on a member of an ensemble also shows its ports and the membership", () => {
    expect(ask("conf", "follower", memberConfig)).toContain(`serverId=1
initLimit=10
syncLimit=5
electionAlg=3
electionPort=21841
quorumPort=21831
peerType=0
membership: 
server.1=127.0.0.1:21831:21841:participant
version=0`);
  });

  test("dump shows the expiry buckets on the server that tracks the sessions", () => {
    expect(ask("dump")).toBe(`SessionTracker dump:
Session Sets (2)/(2):
0 expire at Sun Nov 22 19:52:29 UTC 2026:
2 expire at Sun Nov 22 19:52:31 UTC 2026:
\t0x1000012dbfc0000
\t0x1000012dbfc0001
ephemeral nodes dump:
Sessions with Ephemerals (1):
0x1000012dbfc0000:
\t/a/e
\t/a/f
Connections dump:
Connections Sets (1)/(3):
3 expire at Sun Nov 22 19:52:29 UTC 2026:
\tip: /127.0.0.1:34754 sessionId: 0x0
\tip: /127.0.0.1:34700 sessionId: 0x1000012dbfc0000
\tip: /127.0.0.1:34706 sessionId: 0x1000012dbfc0001
`);
  });

  test("dump of a follower lists the global sessions with their timeouts", () => {
    expect(ask("dump", "follower", memberConfig)).toContain(
      "SessionTracker dump:\nGlobal Sessions(2):\n0x1000012dbfc0000\t10000ms\n" +
        "0x1000012dbfc0001\t10000ms\nephemeral nodes dump:\n",
    );
  });

  test("mntr prints one line per key, and doubles with a decimal point", () => {
    const text = ask("mntr", "leader", memberConfig)!;
    expect(text).toMatch(/^(zk_[a-z0-9_]+\t[^\t\n]+\n)+$/);

    const values = Object.fromEntries(
      text
        .trimEnd()
        .split("\n")
        .map((line) => line.split("\t")),
    );
    expect(values).toMatchObject({
      zk_version: FULL_VERSION,
      zk_server_state: "leader",
      zk_peer_state: "leading - broadcast",
      zk_avg_latency: "2.5",
      zk_znode_count: "9",
      zk_ephemerals_count: "2",
      zk_watch_count: "4",
      zk_uptime: "5000",
      zk_quorum_size: "3",
      zk_synced_followers: "2",
      zk_leader_uptime: "4000",
      zk_last_proposal_size: "48",
      zk_avg_fsynctime: "0.0",
    });

    const single = ask("mntr")!;
    expect(single).not.toContain("peer_state");
    expect(single).not.toContain("quorum_size");
  });

  test("a read-only server says so", () => {
    expect(ask("isro", "read-only")).toBe("ro");
    expect(ask("srvr", "read-only")).toContain(
      "\nREAD-ONLY mode; serving only read-only clients\nLatency",
    );
  });
});

describe("the whitelist", () => {
  const words = (line: string) =>
    new FourLetterWords(
      exampleServer("standalone", parseConfig(`dataDir=/d\nclientPort=1\n${line}`, "f").config),
    );

  test("allows only srvr by default", () => {
    expect(words("").answer("srvr", NOTHING)).toContain("Mode: standalone");
    expect(words("").answer("ruok", NOTHING)).toBe(
      "ruok is not executed because it is not in the whitelist.\n",
    );

    expect(words("4lw.commands.whitelist=ruok,mntr").answer("ruok", NOTHING)).toBe("imok");
    expect(words("4lw.commands.whitelist=ruok,mntr").answer("stat", NOTHING)).toContain(
      "not in the whitelist",
    );
    expect(words("4lw.commands.whitelist=ruok,mntr").answer("srvr", NOTHING)).toContain(
      "Mode: standalone",
    );
  });

  test("allows isro if read-only mode is enabled", () => {
    expect(words("readonlymode.enabled=true").answer("isro", NOTHING)).toBe("rw");
  });
  test("other bytes are read as the length of a frame", () => {
    expect(ask("abcd")).toBe(null);
    expect(ask("lsnp")).toBe(null);
  });
  test("Ctrl-C in telnet gets no answer", () => {
    expect(ask("\xff\xf4\xff\xfd")).toBe("");
  });
});

describe("a server that does not serve", () => {
  test.each([
    "srvr",
    "stat",
    "mntr",
    "conf",
    "cons",
    "crst",
    "srst",
    "dirs",
    "dump",
    "wchs",
    "wchc",
    "wchp",
  ])("answers %s with an error message", (word) => {
    expect(ask(word, null)).toBe("This ZooKeeper instance is not currently serving requests\n");
  });
  test("answers words that do not need its data", () => {
    expect(ask("ruok", null)).toBe("imok");
    expect(ask("isro", null)).toBe("null");
    expect(ask("envi", null)).toContain("host.name=localhost");
  });
});

describe("words that change something", () => {
  test("srst and crst reset the statistics", () => {
    const server = exampleServer("standalone");
    const words = new FourLetterWords(server);
    words.answer("srst", NOTHING);
    words.answer("crst", NOTHING);
    expect(words.answer("srvr", NOTHING)).toContain(
      "Latency min/avg/max: 0/0.0/0\nReceived: 0\nSent: 0\n",
    );
    expect(words.answer("stat", NOTHING)).toContain("34700[1](queued=0,recved=0,sent=0)");
  });
  test("stmk sets the trace mask that gtmk returns", () => {
    const words = new FourLetterWords(exampleServer("standalone"));
    const mask = Buffer.alloc(8);
    mask.writeBigInt64BE(258n);
    expect(words.answer("stmk", mask)).toBe("258");
    expect(words.answer("gtmk", NOTHING)).toBe("258");
  });
});

test("names with control characters are escaped, in words and in JSON", () => {
  const { view, actions } = exampleServer("standalone");
  const path = "/a\u001b[2J\u009b\n\u202eb";
  const watches = { ...view.watches, dataWatchesByPath: () => [[path, []] as const] };
  expect(new FourLetterWords({ view: { ...view, watches }, actions }).answer("wchp", NOTHING)).toBe(
    "/a\\u001b[2J\\u009b\\u000a\\u202eb\n\n",
  );
  const json = [...printJson({ [path]: path })].join("");
  expect(JSON.parse(json)).toEqual({ [path]: path });
  expect(json).not.toMatch(/[\u009b\u202e]/);
});

test("cons has nothing after maxlat, even for a connection that takes much memory", () => {
  const { view, actions } = exampleServer("standalone");
  const clientMemory = { ...view.clientMemory, of: () => 300_000 };
  const answer = (of: typeof view) =>
    new FourLetterWords({ view: of, actions }).answer("cons", NOTHING);

  expect(answer({ ...view, clientMemory })).toBe(answer(view));
  expect(answer(view)).toMatch(/,avglat=\d+,maxlat=\d+\)$/m);
});

test("mntr counts followers without a vote among the synced followers", () => {
  const { view, actions } = exampleServer("leader", memberConfig);
  const leader = () => ({ ...view.leader()!, syncedFollowers: 2, syncedNonVotingFollowers: 1 });
  const answer = new FourLetterWords({ view: { ...view, leader }, actions }).answer(
    "mntr",
    NOTHING,
  );

  expect(answer).toContain("zk_synced_followers\t3\nzk_synced_non_voting_followers\t1\n");
});
