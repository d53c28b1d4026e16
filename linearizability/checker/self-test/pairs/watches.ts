/**
 * Test cases for the checker about the events that watchers receive (properties W1–W5, C6). Each
 * script yields a legal and an illegal history; what follows a `!` is only in the illegal one, and
 * what follows a `~` only in the legal one (see ../script.ts).
 */

import { each, type Pair } from "./pair.ts";

interface Watched {
  /** Sets the watch after `create /a 0` and `create /a/c 0`. */
  readonly watch: string;

  /** A write that triggers the watch, and the event that it must cause. */
  readonly change: string;
  readonly event: string;

  /** An event of the wrong kind. */
  readonly wrong: string;

  /** A second change of the same kind. */
  readonly again: string;
}

const WATCHED: Readonly<Record<string, Watched>> = {
  "data, changed": {
    watch: "get /a watch",
    change: "set /a x",
    event: "dataChanged /a",
    wrong: "deleted /a",
    again: "set /a y",
  },
  "data, deleted": {
    watch: "get /b watch",
    change: "delete /b",
    event: "deleted /b",
    wrong: "dataChanged /b",
    again: "create /b 2",
  },
  "exists, changed": {
    watch: "exists /a watch",
    change: "set /a x",
    event: "dataChanged /a",
    wrong: "created /a",
    again: "set /a y",
  },
  "exists, created": {
    watch: "exists /d watch",
    change: "create /d x",
    event: "created /d",
    wrong: "dataChanged /d",
    again: "set /d y",
  },
  "children, a new one": {
    watch: "ls /a watch",
    change: "create /a/d x",
    event: "childrenChanged /a",
    wrong: "dataChanged /a",
    again: "create /a/e x",
  },
  "children, one less": {
    watch: "ls /a watch",
    change: "delete /a/c",
    event: "childrenChanged /a",
    wrong: "deleted /a",
    again: "create /a/e x",
  },
  "children, parent deleted": {
    watch: "ls /b watch",
    change: "delete /b",
    event: "deleted /b",
    wrong: "childrenChanged /b",
    again: "create /b x",
  },
  "by a multi": {
    watch: "get /a watch",
    change: "multi check /b v0; set /a x",
    event: "dataChanged /a",
    wrong: "deleted /a",
    again: "set /a y",
  },
  "persistent, data": {
    watch: "addWatch /a persistent",
    change: "set /a x",
    event: "dataChanged /a",
    wrong: "deleted /a",
    again: "",
  },
  "persistent, children": {
    watch: "addWatch /a persistent",
    change: "create /a/d x",
    event: "childrenChanged /a",
    wrong: "dataChanged /a",
    again: "",
  },
  "recursive, itself": {
    watch: "addWatch /a persistentRecursive",
    change: "set /a x",
    event: "dataChanged /a",
    wrong: "created /a",
    again: "",
  },
  "recursive, below": {
    watch: "addWatch /a persistentRecursive",
    change: "create /a/d x",
    event: "created /a/d",
    wrong: "deleted /a/d",
    again: "",
  },
};

const GROUND = `
  1 create /a 0
  1 create /a/c 0
  1 create /b 0`;

const lost: Pair[] = each(WATCHED, (name, { watch, change, event }) => ({
  name: `an event is never told: ${name}`,
  property: "W4",
  script: `${GROUND}
    2 ${watch}
    1 ${change}
    ~ 2 sees ${event}
    2 get /a
    2 get /a`,
}));

/** For a server that drops events, in runs whose connections never break. */
const lostAtClose: Pair[] = each(WATCHED, (name, { watch, change, event }) => ({
  name: `an event is never told before the session is closed: ${name}`,
  property: "W4",
  script: `${GROUND}
    2 ${watch}
    1 ${change}
    ~ 2 sees ${event}
    2 get /a
    2 close`,
}));

const late: Pair[] = each(WATCHED, (name, { watch, change, event }) => ({
  name: `an event comes after a reply that reflects it: ${name}`,
  property: "W1",
  script: `${GROUND}
    2 ${watch}
    1 ${change} as w
    ~ 2 sees ${event}
    2 get /a
    ! 2 sees ${event} @w
    2 get /a`,
}));

const ownWrite: Pair[] = each(
  {
    set: ["get /a watch", "set /a x", "dataChanged /a"],
    create: ["exists /d watch", "create /d x", "created /d"],
  },
  (name, [watch, change, event]) => ({
    name: `a client hears of its own change after its answer: ${name}`,
    property: "W1",
    script: `${GROUND}
      2 ${watch}
      2 ask ${change} as w
      order w
      ~ 2 sees ${event} @w
      answer w
      ! 2 sees ${event} @w
      2 get /a`,
  }),
);

const twice: Pair[] = each(WATCHED, (name, { watch, change, event }) => ({
  name: `an event is told twice: ${name}`,
  property: "W3",
  script: `${GROUND}
    2 ${watch}
    1 ${change}
    2 sees ${event}
    ! 2 sees ${event}
    2 get /a`,
}));

/** The event that a second change would cause if its watch were still set. */
function eventOf(change: string): string {
  const [verb, path] = change.split(" ");
  if (verb === "set") return `dataChanged ${path}`;
  return change.includes("/a/") ? "childrenChanged /a" : `created ${path}`;
}

const oneShot: Pair[] = Object.entries(WATCHED)
  .filter(([, { again }]) => again !== "")
  .map(([name, { watch, change, event, again }]) => ({
    name: `a watch that has fired fires for the next change, too: ${name}`,
    property: "W3",
    script: `${GROUND}
      2 ${watch}
      1 ${change}
      2 sees ${event}
      1 ${again} as w
      ! 2 sees ${eventOf(again)}
      2 get /a`,
  }));

const wrongKind: Pair[] = each(WATCHED, (name, { watch, change, event, wrong }) => ({
  name: `an event of the wrong kind: ${name}`,
  property: "W5",
  script: `${GROUND}
    2 ${watch}
    1 ${change}
    ~ 2 sees ${event}
    ! 2 sees ${wrong}
    2 get /a`,
}));

const unasked: Pair[] = each(
  {
    dataChanged: ["set /a x", "/a"],
    created: ["create /a/d x", "/a/d"],
    childrenChanged: ["create /a/d x", "/a"],
    deleted: ["delete /a/c", "/a/c"],
  },
  (type, [change, path]) => ({
    name: `${type} is told to somebody who watches nothing`,
    property: "W3",
    script: `${GROUND}
      2 get /a
      1 ${change}
      ! 2 sees ${type} ${path}
      2 get /a`,
  }),
);

const registeredTwice: Pair[] = each(
  {
    "get and get": ["get /a watch", "get /a watch"],
    "get and exists": ["get /a watch", "exists /a watch"],
  },
  (name, [one, two]) => ({
    name: `two watches of one client on one znode are told separately: ${name}`,
    property: "W3",
    script: `${GROUND}
      2 ${one}
      2 ${two}
      1 set /a x
      2 sees dataChanged /a
      ! 2 sees dataChanged /a
      2 get /a`,
  }),
);

const removed: Pair = {
  name: "a watch that was removed is told",
  property: "W3",
  script: `${GROUND}
    2 addWatch /a persistent
    2 removeWatches /a any
    1 set /a x
    ! 2 sees dataChanged /a
    2 get /a`,
};

const order: Pair[] = [
  {
    name: "two events come in the wrong order",
    property: "W2",
    script: `${GROUND}
      2 get /a watch
      2 get /b watch
      1 set /a x as w
      1 set /b y as v
      ~ 2 sees dataChanged /a @w
      2 sees dataChanged /b @v
      ! 2 sees dataChanged /a @w
      2 get /a`,
  },
  {
    name: "the events of a persistent watch come in the wrong order",
    property: "W2",
    script: `${GROUND}
      2 addWatch /a persistentRecursive
      1 create /a/d x as w
      1 create /a/e y as v
      ~ 2 sees created /a/d @w
      2 sees created /a/e @v
      ! 2 sees created /a/d @w
      2 get /a`,
  },
  {
    name: "a reply is older than the event before it",
    property: "W2",
    script: `${GROUND}
      2 get /b
      2 get /a watch
      1 set /a x as w
      2 sees dataChanged /a
      2 get /b ! @w-1`,
  },
];

const fromTheFuture: Pair[] = each(
  {
    set: ["get /a watch", "set /a x", "dataChanged /a"],
    create: ["exists /d watch", "create /d x", "created /d"],
  },
  (name, [watch, change, event]) => ({
    name: `an event is told before its cause was asked for: ${name}`,
    property: "C6",
    script: `${GROUND}
      2 ${watch}
      1 ask ${change} as w
      order w
      2 sees ${event} @w
      ! asked w
      answer w
      2 get /a`,
  }),
);

const away: Pair[] = each(
  Object.fromEntries(
    Object.entries(WATCHED).filter(([name]) => !/persistent|recursive/.test(name)),
  ),
  (name, { watch, change, event }) => ({
    name: `what happened while a client was away is not told when it is back: ${name}`,
    property: "W4",
    script: `${GROUND}
      2 ${watch}
      2 lose
      1 ${change}
      2 connect s2
      ~ 2 sees ${event} @-1
      2 get /a
      2 get /a`,
  }),
);

const back: Pair[] = each(
  {
    "data, changed": WATCHED["data, changed"]!,
    "exists, created": WATCHED["exists, created"]!,
    children: WATCHED["children, a new one"]!,
  },
  (name, { watch, change, event }) => ({
    name: `a watch set again on a new connection does not fire: ${name}`,
    property: "W4",
    script: `${GROUND}
      2 ${watch}
      2 lose
      2 connect s3
      2 get /b
      1 ${change}
      ~ 2 sees ${event}
      2 get /b
      2 get /b`,
  }),
);

/**
 * The server sends an event for each restored watch. A persistent one must not claim the second.
 */
const twoRestored: Pair[] = each(
  { persistent: "persistent", recursive: "persistentRecursive" },
  (name, mode) => ({
    name: `a third event for two restored watches, beside a ${name} one`,
    property: "C6",
    script: `${GROUND}
      2 get /b watch
      2 ls /b watch
      2 addWatch /b ${mode}
      2 lose
      1 delete /b
      2 connect s2
      2 sees deleted /b @-1
      2 sees deleted /b @-1
      ! 2 sees deleted /b @-1
      2 get /a
      1 create /b 1
      2 sees created /b
      1 delete /b
      2 sees deleted /b
      2 get /a`,
  }),
);

export const WATCHES: readonly Pair[] = [
  ...twoRestored,
  ...lost,
  ...lostAtClose,
  ...late,
  ...ownWrite,
  ...twice,
  ...oneShot,
  ...wrongKind,
  ...unasked,
  ...registeredTwice,
  removed,
  ...order,
  ...fromTheFuture,
  ...away,
  ...back,
];
