/**
 * A run of the lab as text: the seed, the number of servers, and all the reader's actions with
 * their times. The simulation is deterministic, so this is enough to repeat the run, and it is
 * short enough for a link.
 */
import type { Action } from "./lab-ensemble.ts";

/** An action, and the simulated time at which it happens. */
export interface TimedAction {
  readonly atMs: number;
  readonly action: Action;
}

/** Everything that determines a run. */
export interface Scenario {
  readonly seed: number;
  readonly servers: number;
  readonly actions: readonly TimedAction[];
}

/** What the lab shows if its address has no scenario. */
export const FIRST_SCENARIO: Scenario = {
  seed: 1,
  servers: 5,
  actions: [{ atMs: 0, action: { do: "writer", isOn: true } }],
};

const MAX_SERVERS = 7;

/**
 * One line for the ensemble, and one for each action:
 *
 *     5 servers, seed 1
 *     1520.25 kill 3
 *     1600 cut 1-2
 *     2000 type create /a b
 */
function scenarioText({ seed, servers, actions }: Scenario): string {
  const lines = actions.map(({ atMs, action }) => `${atMs} ${actionText(action)}`);
  return [`${servers} servers, seed ${seed}`, ...lines].join("\n");
}

/** @returns null if the text is not a valid scenario */
export function parseScenario(text: string): Scenario | null {
  const [first = "", ...lines] = text.split("\n");
  const [, servers, seed] = /^(\d+) servers, seed (\d+)$/.exec(first) ?? [];
  if (servers === undefined || Number(servers) < 1 || Number(servers) > MAX_SERVERS) return null;

  const actions: TimedAction[] = [];
  for (const line of lines) {
    const [, atMs = "", rest = ""] = /^(\d+(?:\.\d+)?) (.+)$/.exec(line) ?? [];
    const action = parseAction(rest, Number(servers));
    if (action === null) return null;
    actions.push({ atMs: Number(atMs), action });
  }
  return { seed: Number(seed), servers: Number(servers), actions };
}

function actionText(action: Action): string {
  switch (action.do) {
    case "cut":
    case "join":
      return `${action.do} ${action.between.join("-")}`;
    case "slowDisk":
      return `slowDisk ${action.server} ${action.ms}`;
    case "writer":
      return `writer ${action.isOn ? "on" : "off"}`;
    case "type":
      return `type ${action.line}`;
    default:
      return `${action.do} ${action.server}`;
  }
}

function parseAction(text: string, servers: number): Action | null {
  const [, verb, rest = ""] = /^(\w+) (.+)$/.exec(text) ?? [];
  if (verb === "type") return { do: "type", line: rest };
  if (verb === "writer") return /^(on|off)$/.test(rest) ? { do: verb, isOn: rest === "on" } : null;

  // All other actions name a server, and some also a second server or a duration.
  const [server = 0, argument = 0] = rest.split(/[- ]/).map(Number);
  const isServer = (id: number) => Number.isInteger(id) && id >= 1 && id <= servers;
  if (!isServer(server)) return null;

  switch (verb) {
    case "kill":
    case "start":
    case "pause":
    case "resume":
      return { do: verb, server };
    case "cut":
    case "join":
      return isServer(argument) && argument !== server
        ? { do: verb, between: [server, argument] }
        : null;
    case "slowDisk":
      return argument >= 0 ? { do: verb, server, ms: argument } : null;
    default:
      return null;
  }
}

/** The scenario as the end of the page's address, beginning with "#". */
export function linkOf(scenario: Scenario): string {
  return `#${encodeURIComponent(scenarioText(scenario))}`;
}

/** The reverse of `linkOf`; null if the address has no valid scenario. */
export function scenarioOf(hash: string): Scenario | null {
  if (hash.length < 2) return null;
  try {
    return parseScenario(decodeURIComponent(hash.slice(1)));
  } catch {
    return null;
  }
}
