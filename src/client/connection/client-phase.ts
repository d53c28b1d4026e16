/**
 * The phases of a client, which are states of the statechart of its connection
 * (spec/connection/client-connection.machine.ts), and the session state that listeners get in each.
 */
import type { StateOf } from "../../../spec/chart-states.ts";
import type { clientConnectionMachine } from "../../../spec/connection/client-connection.machine.ts";
import type { SessionState } from "../watches.ts";

/**
 * What a client is doing, as `zk.state` shows it.
 *
 * - `connecting`: it opens a socket, shakes hands or logs in.
 * - `connected`: a server serves its session.
 * - `readOnly`: a server without a quorum serves its reads.
 * - `disconnected`: it pauses before it tries the next server.
 * - `closing`, `closed`: the application has called `close`.
 * - `expired`: the session has expired.
 * - `authFailed`: a server has refused the credentials.
 */
export type ClientPhase =
  | "connecting"
  | "connected"
  | "readOnly"
  | "disconnected"
  | "closing"
  | "closed"
  | "expired"
  | "authFailed";

/** The state of the session in each phase, under the names of ZooKeeper's Java client. */
export const SESSION_STATES: Readonly<Record<ClientPhase, SessionState>> = {
  connecting: "Disconnected",
  connected: "SyncConnected",
  readOnly: "ConnectedReadOnly",
  disconnected: "Disconnected",
  closing: "Disconnected",
  closed: "Closed",
  expired: "Expired",
  authFailed: "AuthFailed",
};

type ChartState = StateOf<typeof clientConnectionMachine>;

/** The state of the chart that has each phase's name. */
const CHART_STATES: Readonly<Record<ClientPhase, ChartState>> = {
  connecting: "connecting",
  connected: "served.connected",
  readOnly: "served.readOnly",
  disconnected: "disconnected",
  closing: "closing",
  closed: "closed",
  expired: "expired",
  authFailed: "authFailed",
};

const PHASES = Object.keys(CHART_STATES) as readonly ClientPhase[];

/** The phase that a chart is in. One that has not started counts as connecting. */
export function phaseOf(chart: { matches(state: ChartState): boolean }): ClientPhase {
  return PHASES.find((phase) => chart.matches(CHART_STATES[phase])) ?? "connecting";
}
