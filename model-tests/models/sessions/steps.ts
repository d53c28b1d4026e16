/** The steps of the searches `sessions`: all that can happen next in a state. */
import { SESSION_ORDERS } from "../../session-orders.ts";
import { FURTHER, STEP_KINDS } from "./bounds.ts";
import { ModelServer } from "./model-server.ts";
import { SESSION, TIMEOUT_MS } from "./vocabulary.ts";
import type { World } from "./world.ts";

export type Step = readonly [kind: keyof typeof STEP_KINDS, detail: string, run: () => void];

/** The order of the steps depends only on the state. */
export function stepsOf(world: World): Step[] {
  const steps = [...clientSteps(world), ...linkSteps(world), ...leaderSteps(world)];

  // Once the session is closed and has no connection, no property depends on time.
  const isOver = world.ghost.isClosed && world.servers.every(({ connection }) => !connection);
  if (world.nowMs < world.endMs && !isOver) steps.push(["Tick", "", () => world.tick()]);

  const { further } = world.budget;
  return steps.filter(([kind]) => {
    if (isFurther(world, kind)) return further === FURTHER.possible;
    return further !== FURTHER.taken || !excludesFurther(world, kind);
  });
}

function isFurther({ budget }: World, kind: Step[0]): boolean {
  const part = STEP_KINDS[kind];
  return part !== null && !budget[part];
}

/** Whether a run can have this step or a further event, but not both. */
function excludesFurther(world: World, kind: Step[0]): boolean {
  if (kind === "Tick") return !world.isQuiet;
  return STEP_KINDS[kind] !== null && world.budget.besideFurther === 0;
}

export function take(world: World, [kind, , run]: Step): void {
  const { budget } = world;
  const part = STEP_KINDS[kind];
  if (isFurther(world, kind)) {
    budget.further = FURTHER.taken;
  } else {
    if (excludesFurther(world, kind)) budget.further = FURTHER.excluded;
    if (part !== null) {
      budget[part]!--;
      budget.besideFurther = Math.max(0, budget.besideFurther - 1);
    }
  }

  run();
  const { delays } = world.bounds;
  if (delays === undefined) {
    world.endTurn();
  } else {
    world.settle(delays);
  }
}

function* clientSteps(world: World): Generator<Step> {
  const { writeKinds = ["set"], askedMs = TIMEOUT_MS, movesTo, writesEarly = false } = world.bounds;

  for (const server of world.servers) {
    const { id, connection, gate } = server;
    if (server.epoch > 0 && (movesTo ?? id) === id) {
      const move = (): void => {
        const next = world.connect(askedMs);
        next.wasUsed = writesEarly;
        gate.resume(next, SESSION, 0);
      };
      yield ["Move", `to s${id}`, move];
      yield ["Dial", `s${id}`, () => server.unread.push(world.connect(askedMs))];
    }

    if (server.unread.length > 0) {
      const arrive = (): void => {
        const late = server.unread.shift()!;

        // A later write would look like a client that has come back (docs/sessions.md, "Limits").
        // Only a server that gets all connections can tell the difference.
        late.hasUnreadWrite = movesTo === undefined;
        late.wasUsed = !late.hasUnreadWrite;
        gate.resume(late, SESSION, 0);
      };
      yield ["LateRequest", `at s${id}`, arrive];
    }

    // What the client has sent on a connection that it has left may arrive at any time.
    if (!connection?.isServed || !connection.wasUsed) continue;
    const where = `on connection ${connection.socket} at s${id}`;
    yield ["Ping", where, () => server.ping(connection)];
    yield ["Event", where, () => Object.assign(connection, { output: "event" })];

    for (const kind of connection.write === null ? writeKinds : []) {
      yield ["Write", `${kind} ${where}`, () => server.write(connection, kind)];
    }
  }
}

function* linkSteps(world: World): Generator<Step> {
  const { leader, strays } = world;

  for (const server of world.servers) {
    const { id, upward, downward } = server;
    if (upward.length > 0) {
      yield [
        "ToLeader",
        `${upward[0]!.type} of s${id}`,
        () => leader.receive(server, upward.shift()!),
      ];
    }
    if (downward.length > 0) {
      yield [
        "FromLeader",
        `${downward[0]!.type} at s${id}`,
        () => server.receive(downward.shift()!),
      ];
    }

    if (server === leader.server || !leader.hasQuorum) continue;
    if (server.isCurrent) {
      yield* relinks(world, server);
      yield ["Snapshot", `at s${id}`, () => server.loadSnapshot()];
    } else if (!isCutOff(world, server)) {
      yield ["Join", `s${id}`, () => world.join(server)];
    }
  }

  if (strays.length > 0) {
    yield ["ToLeader", "a stray request", () => leader.receive(leader.server, strays.shift()!)];
  }
}

/** Of three servers, the first leader stays cut off, and the two others elect each other. */
const isCutOff = ({ servers }: World, server: ModelServer): boolean => server === servers[2];

/** The server gets a new link in the same epoch, and perhaps another role. */
function* relinks(world: World, server: ModelServer): Generator<Step> {
  for (const mode of ["follower", "observer"] as const) {
    for (const dropsClients of [false, true]) {
      const relink = (): void => {
        // The leader closes a follower's old link, but not that of an observer's master.
        if (mode === "observer" || server.mode === "observer") {
          world.strays.push(...server.upward.filter(({ type }) => type === "request"));
        }
        server.leave({ dropsClients });
        server.serve(mode);
      };
      yield [
        "Relink",
        `s${server.id} as ${mode}${dropsClients ? ", without clients" : ""}`,
        relink,
      ];
    }
  }
}

function* leaderSteps(world: World): Generator<Step> {
  const { leader, servers } = world;
  const outcomes = leader.proposals.length > 0 ? [false, true] : [false];

  if (leader.proposals.length > 0) yield ["Commit", "", () => leader.commit()];
  if (leader.hasQuorum) {
    const toggle = (): unknown => Object.assign(leader, { hasRoom: !leader.hasRoom });
    yield [leader.hasRoom ? "Block" : "Unblock", "the requests", toggle];
    if (world.bounds.budget.bystanderPings) {
      yield ["BystanderPing", "", () => leader.hearBystander()];
    }
    yield* orders(world);
  }

  for (const server of servers.filter((server) => !isCutOff(world, server))) {
    const { id, epoch } = server;

    // A server may also suspect the leader that it has elected, before that one serves.
    for (const against of epoch > 0 ? [epoch, epoch + 1] : []) {
      yield ["PreVote", `s${id} in epoch ${against}`, () => server.preVote(against)];
    }

    for (const keepsProposals of outcomes) {
      const detail = `s${id}${keepsProposals ? ", and the proposals survive" : ""}`;
      if (servers.length > 1) yield ["Elect", detail, () => elect(world, server, keepsProposals)];
      yield ["Restart", detail, () => restart(world, server, keepsProposals)];
    }
  }
}

function* orders(world: World): Generator<Step> {
  const { leader, ghost } = world;
  const session = { sessionId: SESSION, timeoutMs: TIMEOUT_MS };

  for (const [name, order] of Object.entries(SESSION_ORDERS)) {
    const give = (): void => {
      // Like any fault, an order excuses a later expiry.
      ghost.excusedUntilMs = Math.max(ghost.excusedUntilMs, world.nowMs);
      order({ authority: leader.authority, session });
    };
    yield ["Order", name, give];
  }
}

function elect(world: World, server: ModelServer, keepsProposals: boolean): void {
  world.depose({ keepsProposals });
  world.elect(server);

  // Of two servers, the rest of the quorum is not in the model.
  if (world.servers.length > 2) world.join(world.servers[2 - server.id]!);
}

/** The process is replaced. A standalone server leads again immediately. */
function restart(world: World, server: ModelServer, keepsProposals: boolean): void {
  if (server === world.leader.server) world.depose({ keepsProposals });
  server.connection?.close();

  const successor = new ModelServer(server.id, world);
  world.servers[server.id - 1] = successor;
  if (world.servers.length === 1) world.elect(successor);
}
