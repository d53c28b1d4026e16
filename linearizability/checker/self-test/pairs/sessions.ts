/**
 * Test cases for the checker about sessions and their ephemeral nodes (properties S1–S5, S8, S9).
 * Timeouts are 6 s, and ticks 1 s. Each script yields a legal and an illegal history; what follows
 * a `!` is only in the illegal one (see ../script.ts).
 */

import { each, type Pair, READS } from "./pair.ts";

const txns: Pair[] = [
  {
    name: "a session was granted that no log creates",
    property: "S1",
    black: null,
    script: `
      2 connect
      1 connect
      1 create /a 0
      ! log all session 1`,
  },
  {
    name: "a session is created twice",
    property: "S1",
    black: null,
    script: `
      1 connect
      1 create /a 0
      ! log all twice 1`,
  },
  {
    name: "a client is told that its session has expired, and no log closes it",
    property: "S9",
    black: null,
    script: `
      1 create /a 0
      2 create /b 0
      2 lose
      wait 8000
      ~ 2 expires
      2 told
      1 get /a`,
  },
  {
    name: "a client is told that its session has expired, which ends only later",
    property: "S9",
    black: null,
    script: `
      1 create /a 0
      2 create /b 0
      2 lose
      wait 8000
      ~ 2 expires
      2 told
      ! wait 2000
      ! 2 expires
      1 get /a`,
  },
  {
    name: "a session is closed at its client's request, which never made it",
    property: "Z1",
    black: null,
    script: `
      1 create /a 0
      2 create /b 0
      2 close as c
      1 get /a
      ! log all again c 77`,
  },
];

const afterTheEnd: Pair[] = each(
  {
    set: "set /a x",
    create: "create /b x",
    ephemeral: "create /e x ephemeral",
    sequential: "create /n- x sequential",
    delete: "delete /a",
    multi: "multi set /a x; create /b y",
  },
  (name, write) => ({
    name: `a session writes after its end: ${name}`,
    property: "S3",
    black: null,
    script: `
      1 create /a 0
      2 get /a
      2 ask ${write} as w
      ~ order w
      wait 8000
      2 expires
      ! order w
      2 told`,
  }),
);

const answersAfterTheEnd: Pair[] = ["get /a", "exists /zz", "ls /", "sync /a"].map((read) => ({
  name: `a session is answered by a server that has seen its end: ${read}`,
  property: "S3",
  black: null,
  script: `
    1 create /a 0
    2 create /b 0
    2 ask ${read} as r
    wait 8000
    2 expires
    answer r @last-1 ! @last`,
}));

const twoHolders: Pair[] = ["get /lock", "exists /zz"].flatMap((read) => [
  {
    name:
      "a server without a leader answers the holder of a lock " +
      `until its session expires: ${read}`,
    property: "P5",
    black: null,
    script: `
      1 create /lock 0 ephemeral
      wait 5000
      ! 1 ${read}
      wait 3000
      1 expires
      2 create /lock 0 ephemeral
      wait 500
      1 lose`,
  },
  {
    name: `a server without a leader sends the holder of a lock away too late: ${read}`,
    property: "P5",
    black: null,
    script: `
      1 create /lock 0 ephemeral
      wait 7000
      1 ${read}
      ~ 1 lose
      wait 1000
      1 expires
      2 create /lock 0 ephemeral
      wait 500
      ! 1 lose`,
  },
]);

const returningWrites: Pair[] = ["set /a old", "create /b x", "multi set /a old; create /b y"].map(
  (write) => ({
    name: `a write of an older connection takes effect after an answer on the new one: ${write}`,
    property: "P4",
    black: null,
    script: `
    1 create /a 0
    1 ask ${write} as w
    1 lose
    ~ order w
    1 connect s2
    1 get /a
    ! order w
    2 get /a`,
  }),
);

const early: Pair[] = each(
  { "at once": "0", "after one second": "1000", "after three seconds": "3000" },
  (name, wait) => ({
    name: `a session expires though it was just served: ${name}`,
    property: "S2",
    black: null,
    script: `
    1 create /a 0
    2 create /b 0
    ~ wait 8000
    ! wait ${wait}
    2 expires
    2 told`,
  }),
);

early.push({
  name: "during a fault, a session expires although its server could report it",
  property: "S2",
  black: null,
  script: `
    fault pause-leader
    1 create /a 0
    2 get /a
    1 set /a 1
    wait 2100
    1 set /a 2
    2 get /a
    wait 1100
    ~ wait 8000
    2 expires
    2 told`,
});

const late: Pair[] = [
  {
    name: "a dead client's session never expires",
    property: "S8",
    black: null,
    script: `
      1 create /a 0
      2 create /e 0 ephemeral
      2 lose
      wait 8000
      ~ 2 expires
      wait 60000
      1 get /a`,
  },
  {
    name: "a dead client's session expires much too late",
    property: "S8",
    black: null,
    script: `
      1 create /a 0
      2 create /e 0 ephemeral
      2 lose
      wait 8000
      ! wait 40000
      2 expires
      1 get /a`,
  },
];

const owned: Pair[] = [
  ...each(
    { "one too few": "", "somebody else's": "/e,/b", "only somebody else's": "/b" },
    (name, paths): Pair => ({
      name: `a close deletes other nodes than the session's: ${name}`,
      property: "S4",
      black: null,
      script: `
        1 create /a 0
        1 create /b 0
        2 create /e 0 ephemeral
        2 close as c
        1 get /b
        ! log all owned c ${paths}`,
    }),
  ),
  {
    name: "a close deletes one of the session's nodes twice, in the place of another",
    property: "S4",
    black: null,
    script: `
      2 create /e 0 ephemeral
      2 create /f 0 ephemeral
      2 close as c
      1 ls /
      ! log all owned c /e,/e`,
  },
  ...READS.map(
    (read): Pair => ({
      name: `an ephemeral is seen after its session's close: ${read}`,
      property: "S4",
      script: `
        1 create /a 0
        2 create /e 0 ephemeral
        2 close
        1 ${read} /e ! ok`,
    }),
  ),
  {
    name: "an ephemeral is listed after its session's close",
    property: "S4",
    script: `
      1 create /a 0
      2 create /a/e 0 ephemeral
      2 close
      1 ls / ! children=a,ghost,zookeeper`.replaceAll("/a/e", "/ghost"),
  },
  {
    name: "an ephemeral is seen after its session has expired",
    property: "S4",
    black: null,
    script: `
      1 create /a 0
      2 create /e 0 ephemeral
      2 lose
      wait 8000
      2 expires
      1 get /e ! ok`,
  },
  {
    name: "a second client creates an ephemeral though the first one's is still there",
    property: "C1",
    search: true,
    script: `
      1 create /a 0
      1 create /e 0 ephemeral
      2 create /e 1 ephemeral ! ok
      1 set /a x`,
  },
  {
    name: "an ephemeral goes though its session lives",
    property: "C5",
    black: null,
    script: `
      1 create /a 0
      2 create /e 0 ephemeral
      1 get /e ! err=NONODE
      2 get /a`,
  },
  {
    name: "an ephemeral has children",
    property: "C1",
    script: `
      1 create /e 0 ephemeral
      1 create /e/c 0 ! ok`,
  },
];

export const SESSIONS: readonly Pair[] = [
  ...txns,
  ...afterTheEnd,
  ...answersAfterTheEnd,
  ...twoHolders,
  ...returningWrites,
  ...early,
  ...late,
  ...owned,
];
