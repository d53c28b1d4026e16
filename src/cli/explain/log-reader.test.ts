import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { type Incident, incidentsOf } from "../../common/incidents/incidents.ts";
import { noteSentence } from "../../common/incidents/notes.ts";
import { sentenceOf } from "../../common/incidents/sentences.ts";
import { joinLogs, LogReader, unexplainedOutagesOf } from "./log-reader.ts";

type Ensemble = "apache" | "zoetrope";

const recorded = (name: string): string =>
  readFileSync(new URL(`fixtures/${name}.log`, import.meta.url), "utf8");
const outages = (ensemble: Ensemble, servers = [1, 2, 3]): string[] =>
  servers.map((id) => recorded(`${ensemble}-outages-${id}`));

function read(...texts: readonly string[]) {
  const readers = texts.map((text) => {
    const reader = new LogReader();
    for (const line of text.split("\n")) reader.readLine(line);
    return reader;
  });
  const { incarnations, notes } = joinLogs(readers);
  return { lives: incarnations, incidents: incidentsOf(incarnations), notes };
}

const faults = (incidents: readonly Incident[]): string[] =>
  incidents.flatMap(
    ({ kind, faults }) => `${kind}: ${faults.map((it) => `${it.server} ${it.cause}`).sort()}`,
  );
const told = (...texts: readonly string[]): string[] => read(...texts).incidents.map(sentenceOf);

test("logs of Zoetrope show each planted outage with its cause", () => {
  // The recorded logs lack the lines about stalls.
  const withStall = (text: string, time: string): string =>
    text.replace(`${time}Z`, `$& INFO  the event loop stalled atLeastMs=5500\n2026-12-24T$&`);
  const [first, second, third] = outages("zoetrope") as [string, string, string];
  const texts = [withStall(first, "13:03:36.860"), withStall(second, "13:03:49.080"), third];

  expect(faults(read(...texts).incidents)).toEqual([
    "no leader: 3 killed",
    "learner away: 1 paused",
    "no leader: 2 paused",
    "no leader: 1 killed,2 killed",
    "no leader: 3 stopped",
  ]);
});

test("a server of Zoetrope that logs no stall is not called paused", () => {
  expect(told(...outages("zoetrope")).slice(1, 3)).toEqual([
    "Server 1 was lost for an unknown reason and was away for 3.8 s.",
    "No leader for 3.0 s: the reason is unknown.",
  ]);
});

test("a leader that misses its quorum long before its followers give it up was cut off", () => {
  const suspicion =
    "2026-12-24T13:03:43.900Z WARN  the leader is suspected of having failed " +
    'leader=2 reason="it does not reach a quorum"\n';
  const texts = outages("zoetrope").map((text) =>
    text.replace("2026-12-24T13:03:49.080Z", `${suspicion}$&`),
  );
  expect(faults(read(...texts).incidents)).toContain("no leader: 2 cut off");
});

test("logs of Apache ZooKeeper show the causes, but do not tell a shutdown from a crash", () => {
  expect(told(...outages("apache"))).toEqual([
    "No leader for 704 ms: server 3, the leader, was stopped, killed or crashed.",
    "Server 1 was paused and was away for 3.7 s.",
    "No leader for 3.0 s: server 2, the leader, was paused.",
    "No leader for 8.3 s: servers 1 and 2 were stopped, killed or crashed.",
    "No leader for 516 ms: server 3, the leader, was stopped, killed or crashed.",
  ]);
});

test("an observer that changes from the leader to a follower was not away", () => {
  const at = (time: string, message: string): string =>
    `2026-12-24T21:37:${time}Z INFO  ${message}`;
  const leader = [
    at("35.100", "Zoetrope 0.1.0 starts server=3 voters=[1,2,3] config=3.cfg pid=3"),
    at("37.317", "leading server=3 epoch=3 tookMs=2000"),
    at("39.571", "synchronizing a learner sid=4 plan=DIFF learnerZxid=0x1 upTo=0x1"),
    at("55.696", 'a learner left sid=4 reason="the learner closed its connection"'),
    at("59.000", "synchronizing a learner sid=1 plan=DIFF learnerZxid=0x1 upTo=0x1"),
  ];

  const observer = [
    at("35.355", "Zoetrope 0.1.0 starts server=4 voters=[1,2,3] config=4.cfg pid=4"),
    at("39.592", "serving server=4 leader=3 epoch=3 tookMs=57"),
    at("55.694", "changing from the leader to a follower that accepts observers follower=1"),
    at("55.732", "serving server=4 leader=3 epoch=3 tookMs=45"),
  ];

  const { lives: incarnations, incidents } = read(leader.join("\n"), observer.join("\n"));
  expect(incidents).toEqual([]);
  expect(unexplainedOutagesOf(incarnations, incidents)).toEqual([]);

  // Without the observer's log, nobody knows why it left.
  expect(told(leader.join("\n"))).toEqual([
    "Server 4 was lost for an unknown reason and has not come back.",
  ]);
});

test("a leader whose connections were silent on both ends was disconnected from the network", () => {
  const texts = [1, 2, 3].map((id) => recorded(`apache-cut-off-${id}`));
  expect(told(...texts)).toEqual([
    "No leader for 10.2 s: server 3, the leader, was cut off from the others.",
  ]);
});

test("leaders of Apache ZooKeeper that were replaced by a reconfig", () => {
  const texts = [1, 2, 3].map((id) => recorded(`apache-reconfig-${id}`));
  expect(told(...texts)).toEqual([
    "No leader for 1.1 s: server 3, the leader, was replaced by a reconfig.",
    "No leader for 1.1 s: server 1, the leader, was replaced by a reconfig.",
  ]);
  expect(told(texts[2] as string)).toEqual([
    "Server 3 is no longer the leader: server 3, the leader, was replaced by a reconfig.",
  ]);
});

test.for([
  ["apache", [1, 2]],
  ["apache", [1, 3]],
  ["apache", [2, 3]],
  ["apache", [1]],
  ["apache", [2]],
  ["apache", [3]],
  ["zoetrope", [1, 2]],
  ["zoetrope", [1, 3]],
  ["zoetrope", [2, 3]],
  ["zoetrope", [1]],
  ["zoetrope", [2]],
  ["zoetrope", [3]],
] as const)(
  "if only some logs are given, no cause and no time is wrong: %s %j",
  ([ensemble, servers]) => {
    const all = read(...outages(ensemble)).incidents;
    const { incidents } = read(...outages(ensemble, [...servers]));

    // Server 1 never leads, and its log alone shows no incident.
    if (servers.some((id) => id !== 1)) expect(incidents).not.toEqual([]);
    else expect(incidents).toEqual([]);

    for (const incident of incidents) {
      const sentence = sentenceOf(incident);
      if (incident.kind === "leads no longer") {
        expect(incident.faults).toEqual([]);
        continue;
      }

      const truth = all.find(
        ({ kind, fromMs }) => kind === incident.kind && Math.abs(fromMs - incident.fromMs) < 100,
      );
      expect(truth, sentence).toBeDefined();
      expect(Math.abs((truth?.toMs ?? 0) - (incident.toMs ?? 0)), sentence).toBeLessThan(100);

      for (const fault of incident.faults) {
        if (fault.cause !== "unknown") expect(truth?.faults, sentence).toContainEqual(fault);
      }
    }
  },
);

test("Apache ZooKeeper 3.9 writes logback's format, in which most lines do not name the server", () => {
  const texts = [1, 2, 3].map((id) => recorded(`apache-3.9-${id}`));
  expect(told(...texts)).toEqual([
    "No leader for 561 ms: server 3, the leader, was stopped, killed or crashed.",
  ]);
});

test("logs of Apache ZooKeeper 3.10 show each planted outage with its cause", () => {
  const texts = [1, 2, 3].map((id) => recorded(`apache-3.10-${id}`));
  expect(faults(read(...texts).incidents)).toEqual([
    "no leader: 3 ended",
    "learner away: 1 paused",
    "no leader: 2 paused",
    "no leader: 1 ended,2 ended",
  ]);
});

const withoutStackTraces = (text: string): string => text.replace(/^(?!\d{4}-).*\n/gm, "");

test("without stack traces, a silence is not taken for a broken connection", () => {
  expect(told(...outages("apache").map(withoutStackTraces))).toEqual([
    "No leader for more than 658 ms: server 3, the leader, was stopped, killed or crashed.",
    "Server 1 was lost for an unknown reason and was away for 3.7 s.",
    "No leader for more than 453 ms: the reason is unknown.",
    "No leader for 8.3 s: servers 1 and 2 were stopped, killed or crashed.",
    "No leader for more than 496 ms: server 3, the leader, was stopped, killed or crashed.",
  ]);
});

/** A log without its stack traces, and each beginning and each end of it. */
function* partsOf(text: string): Generator<string> {
  yield withoutStackTraces(text);

  const lines = text.split("\n");
  for (let at = 0; at < lines.length; at++) {
    yield lines.slice(0, at).join("\n");
    yield lines.slice(at).join("\n");
  }
}

test.for(["apache-outages", "apache-cut-off", "apache-3.10", "zoetrope-outages"])(
  "no part of a log blames another server or names another cause than the whole: %s",
  (set) => {
    const texts = [1, 2, 3].map((id) => recorded(`${set}-${id}`));
    const all = read(...texts).incidents;
    const wrong = new Set<string>();

    for (const [at, text] of texts.entries()) {
      for (const part of partsOf(text)) {
        for (const incident of read(...texts.with(at, part)).incidents) {
          const truth = all
            .filter(
              ({ fromMs, toMs }) =>
                fromMs - 3000 < incident.fromMs && incident.fromMs < toMs! + 3000,
            )
            .flatMap(({ faults }) => faults);

          const isTrue = incident.faults.every(({ server, cause }) =>
            truth.some(
              (it) => it.server === server && [it.cause, "unknown", "log ends"].includes(cause),
            ),
          );
          if (!isTrue)
            wrong.add(
              `log ${at + 1}, ${new Date(incident.fromMs).toISOString()}: ${sentenceOf(incident)}`,
            );
        }
      }
    }
    expect([...wrong]).toEqual([]);
  },
);

test.for([
  ["compose", (id: number) => `zoo-${id}  | `],
  ["journald", (id: number) => `Dec 24 12:00:00 zk${id}.example.org java[${id}]: `],
] as const)(
  "%s may put other servers' lines between a message and its stack trace",
  ([, prefix]) => {
    for (const set of ["apache-outages", "apache-cut-off", "apache-3.10"]) {
      const texts = [1, 2, 3].map((id) => recorded(`${set}-${id}`));
      const lines = texts.flatMap((text, at) =>
        text.split("\n").map((line, number) => ({ number, text: prefix(at + 1) + line })),
      );

      const merged = lines.sort((a, b) => a.number - b.number).map(({ text }) => text);
      expect(told(merged.join("\n")), set).toEqual(told(...texts));
    }
  },
);

const inDocker = (log: string): string =>
  JSON.stringify({ log: `${log}\n`, stream: "stdout", time: "2026" });

test.for([
  ["Debian's, without myid", (line: string) => line.replace(/\[myid:\d*\] /, "")],
  [
    "logback's, with abbreviated packages",
    (line: string) => line.replace(/:([\w$]+@\d+\] - )/, ":o.a.z.s.q.$1"),
  ],
  ["lines after a container's name", (line: string) => `zoo | ${line}`],
  ["Docker's JSON lines", inDocker],
] as const)("a format of Apache's logs: %s", ([, change]) => {
  const changed = outages("apache").map((text) =>
    text.trimEnd().split("\n").map(change).join("\n"),
  );
  expect(told(...changed)).toEqual(told(...outages("apache")));
});

test("the output of `zoetrope start` contains the logs of all servers", () => {
  const lines = outages("zoetrope").flatMap((text, at) =>
    text
      .trimEnd()
      .split("\n")
      .map((line) => `[${at + 1}] ${line}`),
  );
  const byTime = lines.sort((a, b) => a.slice(4).localeCompare(b.slice(4)));
  expect(told(byTime.join("\n"))).toEqual(told(...outages("zoetrope")));
});

test("the output of several containers names the container in each line, but rarely the server", () => {
  const blocks = [1, 2, 3].flatMap((id) =>
    recorded(`apache-3.9-${id}`)
      .trimEnd()
      .split(/\n(?=2026)/)
      .map((block) => ({
        time: block.slice(0, 23),
        text: block.replaceAll(/^/gm, `zoo${id}  | `),
      })),
  );

  const merged = blocks.sort((a, b) => a.time.localeCompare(b.time)).map(({ text }) => text);
  const { incidents, notes } = read(merged.join("\n"));
  const apart = read(...[1, 2, 3].map((id) => recorded(`apache-3.9-${id}`)));
  expect(incidents).toEqual(apart.incidents);
  expect(notes).toHaveLength(apart.notes.length);
});

test("problems of a server whose id is not in its log are reported", () => {
  const line =
    "2026-12-24 13:10:43,818 [myid:] - INFO  [SessionTracker:o.a.z.s.ZooKeeperServer@632] " +
    "- Expiring session 0x1";
  expect(read(Array(12).fill(line).join("\n")).notes.map(noteSentence)).toEqual([
    "The server expired 12 sessions.",
  ]);
});

test.for(["apache", "zoetrope"] as const)(
  "a log of %s may be divided into files, in any order",
  (ensemble) => {
    const files = outages(ensemble).flatMap((text) => {
      const lines = text.split("\n");
      const middle = Math.floor(lines.length / 2);
      return [lines.slice(middle).join("\n"), lines.slice(0, middle).join("\n")];
    });
    expect(told(...files)).toEqual(told(...outages(ensemble)));
  },
);

test("without the time limits of Apache's followers, only a lower bound of an outage is known", () => {
  const texts = outages("apache").map((text) =>
    text.replaceAll(/^.*(tickTime|syncLimit) set to.*\n/gm, ""),
  );
  expect(told(...texts)).toContain(
    "No leader for more than 476 ms: server 2, the leader, was paused.",
  );
});

/** The logs until shortly after the leader was killed and another one was elected. */
const untilKilled = (ensemble: Ensemble, time: string): string[] =>
  outages(ensemble).map((text) => {
    const lines = text.split("\n");
    const end = lines.findIndex((line) => line.startsWith("2026") && line.slice(11, 19) >= time);
    return lines.slice(0, end).join("\n");
  });

test("if a server has not restarted, the others' logs show that no process listens on its port", () => {
  expect(faults(read(...untilKilled("apache", "12:42:50")).incidents)).toEqual([
    "no leader: 3 ended",
  ]);
});

test("without this evidence the log may be incomplete, which the report says", () => {
  expect(told(...untilKilled("zoetrope", "13:03:22"))).toEqual([
    "No leader for 76 ms: server 3, the leader, was lost, and its log ends there.",
  ]);
});

test.for([
  [
    "apache",
    [
      "21 writes within 20.3 s to the log of server 3 were slow; the longest took 24 ms.",
      "Server 3 expired 30 sessions.",
      "Server 1 rejected 14 connections within 12.5 s: " +
        "a client's address had reached the limit of 40 (maxClientCnxns).",
      "The disk of server 2 is full.",
    ],
  ],
  [
    "zoetrope",
    [
      "20 writes within 7.6 s to the log of server 3 were slow; the longest took 25 ms.",
      "Server 3 expired 30 sessions.",
      "Server 1 rejected 15 connections: " +
        "a client's address had reached the limit of 40 (maxClientCnxns).",
      "The disk of server 2 is full.",
    ],
  ],
] as const)("logs of %s also show trouble with disks and clients", ([ensemble, sentences]) => {
  const texts = [1, 2, 3].map((id) => recorded(`${ensemble}-troubles-${id}`));
  expect(read(...texts).notes.map(noteSentence)).toEqual(expect.arrayContaining([...sentences]));
});

test("an Apache follower that cannot write is missing because its disk is full", () => {
  const texts = [1, 2, 3].map((id) => recorded(`apache-troubles-${id}`));
  expect(told(...texts)).toEqual([
    "Server 2 could not write because its disk was full and has not come back.",
  ]);
});

test("leader changes are reported with their epochs, and restarts with the end of the previous process", () => {
  const { notes } = read(...outages("zoetrope"));
  const sentences = notes.map(noteSentence);
  expect(sentences.filter((it) => it.includes("epoch"))).toHaveLength(5);
  expect(sentences).toEqual(
    expect.arrayContaining([
      "Server 2 leads epoch 5.",
      "Server 1 starts again; before that, it was killed or crashed.",
      "Server 3 starts again; before that, it was stopped.",
    ]),
  );
});

test("a leader that a reconfig removed from the voters", () => {
  const configuration =
    'configuration="server.1=a:1:2:participant\\nserver.2=b:1:2:participant\\n' +
    'server.3=c:1:2:observer\\nversion=100000002"';
  const leader = [
    "2026-12-24T13:06:20.429Z INFO  leading server=3 epoch=1 tookMs=589",
    `2026-12-24T13:06:25.930Z INFO  the configuration has changed ${configuration}`,
    "2026-12-24T13:06:25.988Z INFO  stepped down as leader reason=QUORUM_LOST",
  ];

  const successor = [
    "2026-12-24T13:06:20.435Z INFO  serving server=2 leader=3 epoch=1 tookMs=595",
    '2026-12-24T13:06:26.001Z INFO  the leader is lost reason="the leader closed the connection"',
    "2026-12-24T13:06:26.106Z INFO  leading server=2 epoch=2 tookMs=105",
  ];

  expect(told(leader.join("\n"), successor.join("\n"))).toEqual([
    "No leader for 118 ms: server 3, the leader, was removed from the voters.",
  ]);
});

test("an observer that has lost its observer master serves no longer", () => {
  const observer = [
    "2026-12-24T13:06:20.100Z INFO  Zoetrope 0.1.0 starts server=4 " +
      "voters=[1,2,3] config=zoo.cfg pid=2",
    "2026-12-24T13:06:20.435Z INFO  serving server=4 leader=1 epoch=1 tookMs=595",
    '2026-12-24T13:06:26.001Z INFO  the observer master is lost master=2 reason="server 2 ' +
      'closed the connection"',
  ];

  const steps = read(observer.join("\n")).lives.flatMap((incarnation) => incarnation.steps);
  expect(steps.at(-1)).toMatchObject({
    from: "observing.broadcast",
    event: { type: "LEADER_LOST" },
  });
});

test("a few expired sessions are normal", () => {
  const lines = Array.from(
    { length: 50 },
    (_, at) =>
      `2026-12-24T10:${String(at).padStart(2, "0")}:00.000Z INFO  sessions expired count=2`,
  );
  expect(read(lines.join("\n")).notes).toEqual([]);
});

test.each([
  "code=DISK_FULL",
  "2026-12-18 10:00:01,123 [myid:7] - INFO [a:B@1] - Starting quorum peer",
])("an expired node named %j adds nothing to the explanation", (name) => {
  const log = recorded("zoetrope-outages-1");
  const start = "2026-12-24T23:00:00.000Z INFO  session expired";
  const fields = `session=0x1 ephemerals=1 paths=["/${name}"]`;
  const lines = `${start} ${fields}\n${start}, 1 more | 2026-12-24T23:00:00.000Z ${fields}\n`;
  expect(read(`${log}${lines}`)).toEqual(read(log));
});

test.each([
  "code=DISK_FULL",
  "2026-12-18 10:00:01,123 [myid:7] - INFO [a:B@1] - Starting quorum peer",
])("a node named %j adds nothing to the explanation", (name) => {
  const log = recorded("zoetrope-outages-1");
  const line =
    "2026-12-24T23:00:00.000Z INFO  audit " +
    `user=a\toperation=create\tznode=/${name}\tresult=success`;
  expect(read(`${log}${line}\n`)).toEqual(read(log));
});
