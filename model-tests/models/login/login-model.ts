/**
 * The model of the SASL login between servers, and its searches. It follows one connection from its
 * first byte until both ends have sent a message. Each end is production's `QuorumLogin` or an
 * impostor, which does not know the password. The first step chooses the port and both servers'
 * `quorum.auth.*` settings, in every valid combination.
 */

import { LOGIN_INVARIANTS, type LoginEnd } from "../../../spec/invariants/login.invariants.ts";
import { always, type Model, reachable, sometimes } from "../../model-checker/model.ts";
import { type PlainStep, plainModel } from "../../model-checker/plain-model.ts";
import type { Search } from "../../model-checker/search.ts";
import { type Forgeries, forgeries, recordedLogin, tokenOf } from "./impostor.ts";
import { type EndState, MESSAGE, ModelEnd, NOT_CONNECTED } from "./login-end.ts";
import { allSettings, MEMBER, type ServerSettings } from "./login-settings.ts";

const MAX_FORGERIES = 5;
const FORGERIES_TEXT = `${MAX_FORGERIES} packets of an impostor`;

const LOGIN_BOUNDS = {
  servers:
    "2 servers, all settings and ports, right and wrong passwords, 1 split packet, " +
    "1 timeout or break",
  impostor: `a server at either end, all settings and ports, ${FORGERIES_TEXT}`,
} as const;
type LoginPeers = keyof typeof LOGIN_BOUNDS;

const MEMBERS_GET_THROUGH = "MembersGetThrough";
const LOGIN_IS_INVISIBLE = "LoginIsInvisible";

/** Lane 0 connects, lane 1 accepts. */
const SIDES = ["connecting", "accepting"] as const;
const LANES = [0, 1] as const;
type Lane = (typeof LANES)[number];
type Pair<T> = readonly [T, T];

interface Party {
  readonly end: ModelEnd;
  readonly switches: ServerSettings["switches"];
}

interface Setup {
  readonly name: string;
  /** null: an impostor. */
  readonly parties: Pair<Party | null>;
  /** Whether both ends have the same password. */
  readonly shared: boolean;
}

interface LoginState {
  /** null before the first step, which chooses it, so that a counterexample names it. */
  readonly setup: Setup | null;
  readonly ends: Pair<EndState>;
  /**
   * Number of bytes that each end has read, or of packets if they are an impostor's; -1 after the
   * end of the stream.
   */
  readonly read: Pair<number>;
  /** Whether each end has read its peer's proof of the right password. */
  readonly proved: Pair<boolean>;

  // Each of these happens at most once in a run.
  readonly split: boolean;
  readonly faulted: boolean;
}

export const LOGIN_SEARCHES: readonly Search[] = (["servers", "impostor"] as const).map(
  (peers) => ({
    name: `login/${peers}`,
    bounds: LOGIN_BOUNDS[peers],
    length: "quick",
    load: async () => loginModel(peers),
  }),
);

function loginModel(peers: LoginPeers): Model<LoginState> {
  const setups = [...setupsOf(peers)];
  const recorded = recordedLogin();
  const ends = [NOT_CONNECTED, NOT_CONNECTED] as const;

  const invariants = LOGIN_INVARIANTS.map(({ id, name, holds }) =>
    always<LoginState>(`${id} ${name}`, (state) => viewsOf(state).every(holds)),
  );

  const goal = (name: string, holds: (end: LoginEnd) => boolean) =>
    SIDES.map((side) =>
      sometimes<LoginState>(`the ${side} end ${name}`, (state) =>
        viewsOf(state).some((end) => end.side === side && holds(end)),
      ),
    );
  const goals = goal(
    "hears a peer without a proof if it demands none",
    (end) => !end.peerProved && end.bytesReceived > 0,
  );
  const proved = goal(
    "talks after a proof",
    (end) => end.demandsProof && end.messagesSent > 0 && end.bytesReceived > 0,
  );

  return plainModel<LoginState>({
    name: `login/${peers}`,
    initial: [
      { setup: null, ends, read: [0, 0], proved: [false, false], split: false, faulted: false },
    ],
    actions: ["Connect", "Write", "Finish", "Read", "Impostor", "End", "Timeout", "Break"],
    faults: ["Timeout", "Break"],
    steps: (state) =>
      state.setup === null
        ? setups.map((setup) => connected(state, setup))
        : LANES.flatMap((lane) => [...stepsOf(state, lane, recorded)]),
    key: (state) => JSON.stringify({ ...state, setup: state.setup?.name }),
    properties:
      peers === "impostor"
        ? { always: invariants, sometimes: goals }
        : {
            always: [...invariants, always(LOGIN_IS_INVISIBLE, isInvisible)],
            sometimes: [...goals, ...proved],
            reachable: [
              {
                ...reachable(MEMBERS_GET_THROUGH, isThrough),
                applies: (state) => fits(state) && !state.faulted,
              },
            ],
          },
    lanes: SIDES,
    facts: factsOf,
    charts: ({ ends }) =>
      LANES.map((lane) => ({ name: SIDES[lane], lane, chart: "login", value: ends[lane].chart })),
  });
}

/** Every pair of settings on both ports. A stranger is a server with wrong credentials. */
function* setupsOf(peers: LoginPeers): Generator<Setup> {
  const members = allSettings(MEMBER);
  const strangers = [
    { ...MEMBER, password: "wrong" },
    { ...MEMBER, username: "unknown" },
  ].flatMap((login) => allSettings(login).filter(({ auth }) => auth?.login));

  const nameOf = (settings: ServerSettings | null): string =>
    settings === null ? "impostor" : (settings.switches.at(-1) ?? "no SASL");
  const pairs: Pair<ServerSettings | null>[] =
    peers === "impostor"
      ? members.flatMap((member) => [[member, null] as const, [null, member] as const])
      : [...members, ...strangers].flatMap((caller) =>
          members.map((acceptor) => [caller, acceptor] as const),
        );

  for (const port of ["election", "quorum"] as const) {
    for (const pair of pairs) {
      const [caller, acceptor] = pair;
      const party = (lane: Lane): Party | null => {
        const settings = pair[lane];
        if (settings === null) return null;
        const end = new ModelEnd({
          side: SIDES[lane],
          port,
          auth: settings.auth,
          connection: 1,
        });
        return { end, switches: settings.switches };
      };

      const login = caller !== null && strangers.includes(caller) ? caller.auth?.login : null;
      const as = login ? ` as ${login.username}:${login.password}` : "";
      const name = `${nameOf(caller)}${as} to ${nameOf(acceptor)}, ${port} port`;
      yield { name, parties: [party(0), party(1)], shared: peers === "servers" && !login };
    }
  }
}

function connected(state: LoginState, setup: Setup): PlainStep<LoginState> {
  const start = (lane: Lane) => setup.parties[lane]?.end.start() ?? NOT_CONNECTED;
  return {
    action: "Connect",
    detail: setup.name,
    next: { ...state, setup, ends: [start(0), start(1)] },
  };
}

function* stepsOf(
  state: LoginState,
  lane: Lane,
  recorded: Forgeries,
): Generator<PlainStep<LoginState>> {
  const { parties, shared } = state.setup as Setup;
  const end = parties[lane]?.end;
  const own = state.ends[lane];
  if (end === undefined || own.socket === "destroyed") return;

  const step = (
    action: string,
    detail: string,
    next: EndState,
    rest: Partial<LoginState> = {},
  ) => ({
    action,
    detail: `${detail} at the ${SIDES[lane]} end`.trim(),
    lane,
    next: { ...state, ...rest, ends: withLane(state.ends, lane, next) },
  });

  // The server uses the connection once the login has announced it.
  if (own.announced && !own.finished) {
    if (!own.written.includes(MESSAGE)) yield step("Write", "", end.write(own));
    // On the election port, a server with a smaller id closes the connection right after its
    // introduction.
    if (lane === 0 && own.written.length > 0) yield step("Finish", "", end.finish(own));
  }

  // One fault may happen while the login is undecided.
  if (own.inputs !== null && !state.faulted) {
    const faulted = true;
    if (own.timer !== null) {
      yield step(
        "Timeout",
        "",
        end.step({ ...own, timer: null }, { type: "TIMER_FIRED", id: own.timer }),
        { faulted },
      );
    }
    yield step("Break", "", end.step({ ...own, socket: "destroyed" }, { type: "CLOSED" }), {
      faulted,
    });
  }

  const read = state.read[lane];
  if (read === -1) return;
  const upTo = (count: number) => ({ read: withLane(state.read, lane, count) });
  const ended = () => step("End", "of the stream", end.step(own, { type: "ENDED" }), upTo(-1));

  // The other end is an impostor, which may send any of its forgeries.
  if (parties[1 - lane] === null) {
    yield ended();
    if (read === MAX_FORGERIES) return;
    const possible = own.holdsInput
      ? { ...forgeries(own.sent), ...recorded }
      : { "a message": MESSAGE };
    // Once the server has received bytes of the impostor, more messages show nothing new.
    for (const [name, text] of own.received === "" ? Object.entries(possible) : []) {
      yield step("Impostor", `sends ${name}`, end.receive(own, text), upTo(read + 1));
      yield step(
        "Impostor",
        `sends ${name} with a message`,
        end.receive(own, text + MESSAGE),
        upTo(read + 1),
      );
    }
    return;
  }

  // The other end is a server. TCP may deliver its packets one by one, together, or split.
  const { sent, socket } = state.ends[1 - lane] as EndState;
  const stream = sent.join("");
  if (read === stream.length) {
    if (socket !== "open") yield ended();
    return;
  }

  const packetEnds = sent.map((_, at) => sent.slice(0, at + 1).join("").length);
  // The second login packet of each end is the one that depends on the password.
  const proofEnd =
    packetEnds.filter((_, at) => tokenOf(sent[at] as string) !== null)[1] ??
    Number.POSITIVE_INFINITY;
  const reading = (what: string, to: number, split = state.split) => {
    const proved = withLane(state.proved, lane, shared && to >= proofEnd);
    return step("Read", what, end.receive(own, stream.slice(read, to)), {
      ...upTo(to),
      proved,
      split,
    });
  };

  const next = packetEnds.find((at) => at > read) as number;
  yield reading("a packet", next);
  if (next < stream.length) yield reading("all packets", stream.length);
  if (!state.split && own.holdsInput) {
    yield reading("half a packet", Math.ceil((read + next) / 2), true);
  }
}

function withLane<T>([first, second]: Pair<T>, lane: Lane, value: T): Pair<T> {
  return lane === 0 ? [value, second] : [first, value];
}

function demandsProof(setup: Setup, lane: Lane): boolean {
  return (
    setup.parties[lane]?.switches.includes(
      lane === 0 ? "learnerRequireSasl" : "serverRequireSasl",
    ) === true
  );
}

/** What the invariants see of each end that is a real server. */
function viewsOf({ setup, ends, proved }: LoginState): LoginEnd[] {
  return LANES.flatMap((lane) => {
    const party = setup?.parties[lane];
    if (!setup || !party) return [];
    const { announced, sent, received, inputs, timer } = ends[lane];
    return {
      side: SIDES[lane],
      electionPort: party.end.options.port === "election",
      demandsProof: demandsProof(setup, lane),
      peerProved: proved[lane],
      announced,
      messagesSent: sent.filter((text) => text === MESSAGE).length,
      bytesReceived: received.length,
      undecided: inputs !== null,
      hasTimer: timer !== null,
    };
  });
}

/**
 * Whether two servers have settings that are meant to work together, as in the steps of a rolling
 * restart.
 */
function fits({ setup }: LoginState): boolean {
  if (setup === null || !setup.shared) return false;
  return demandsProof(setup, 0)
    ? setup.parties[1]?.switches.includes("enableSasl") === true
    : !demandsProof(setup, 1);
}

/**
 * Each server receives exactly the beginning of what the other has written. After a timeout, it may
 * get a late login.
 */
function isInvisible(state: LoginState): boolean {
  const [caller, acceptor] = state.ends;
  if (!fits(state) || state.faulted) return true;
  return (
    caller.written.join("").startsWith(acceptor.received) &&
    acceptor.written.join("").startsWith(caller.received)
  );
}

/** Whether both servers' messages have arrived, and the caller's close has taken effect. */
function isThrough({ ends: [caller, acceptor] }: LoginState): boolean {
  const arrived = acceptor.received === caller.written.join("") && caller.received === MESSAGE;
  return arrived && caller.socket === "ended";
}

function factsOf({ setup, ends }: LoginState): Map<string, string> {
  return new Map(
    LANES.filter((lane) => setup?.parties[lane]).flatMap((lane): [string, string][] => {
      const { chart, announced, sent, received, timer } = ends[lane];
      const side = SIDES[lane];
      return [
        [`${side}:`, chart.split(".").at(-1) as string],
        [`${side}: announced`, announced ? "yes" : "-"],
        [`${side}: timer`, timer === null ? "-" : "runs"],
        [`${side}: the server has sent`, sent.includes(MESSAGE) ? "a message" : "-"],
        [`${side}: the server has received`, received === "" ? "-" : `${received.length} bytes`],
      ];
    }),
  );
}
