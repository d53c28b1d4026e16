/**
 * A scenario as text: the seed, the number of servers, and all actions with their times. It is
 * short enough for a link.
 */
import type { Action } from "./lab-ensemble.ts";

export interface TimedAction {
  readonly atMs: number;
  readonly action: Action;
}

export interface Scenario {
  readonly seed: number;
  readonly servers: number;
  readonly actions: readonly TimedAction[];
}

export const FIRST_SCENARIO: Scenario = {
  seed: 1,
  servers: 5,
  actions: [{ atMs: 0, action: { do: "writer", isOn: true } }],
};
const MAX_SERVERS = 7;

/** `5 servers, seed 1; 1520.25 kill 3; 1600 cut 1-2; 2000 type create /a b` */
function scenarioText({ seed, servers, actions }: Scenario): string {
  const told = actions.map(({ atMs, action }) => `${atMs} ${actionText(action)}`);
  return [`${servers} servers, seed ${seed}`, ...told].join("\n");
}

/** @returns null if the text is not a valid scenario */
export function parseScenario(text: string): Scenario | null {
  const [first = "", ...lines] = text.split("\n");
  const [, servers, seed] = /^(\d+) servers, seed (\d+)$/.exec(first) ?? [];
  if (servers === undefined || Number(servers) < 1 || Number(servers) > MAX_SERVERS) return null;
  const actions: TimedAction[] = [];
  for (const line of lines) {
    const [, at = "", rest = ""] = /^(\d+(?:\.\d+)?) (.+)$/.exec(line) ?? [];
    const action = parseAction(rest, Number(servers));
    if (action === null) return null;
    actions.push({ atMs: Number(at), action });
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
  const numbers = rest.split(/[- ]/).map(Number);
  const [a = 0, b = 0] = numbers;
  const isServer = (id: number) => Number.isInteger(id) && id >= 1 && id <= servers;
  if (!isServer(a)) return null;
  switch (verb) {
    case "kill":
    case "start":
    case "pause":
    case "resume":
      return { do: verb, server: a };
    case "cut":
    case "join":
      return isServer(b) && a !== b ? { do: verb, between: [a, b] } : null;
    case "slowDisk":
      return b >= 0 ? { do: verb, server: a, ms: b } : null;
    default:
      return null;
  }
}

export function linkOf(scenario: Scenario): string {
  return `#${encodeURIComponent(scenarioText(scenario))}`;
}

export function scenarioOf(hash: string): Scenario | null {
  if (hash.length < 2) return null;
  try {
    return parseScenario(decodeURIComponent(hash.slice(1)));
  } catch {
    return null;
  }
}
