/**
 * Finds the events that no simulated run and no search sends. The generated tests send every event,
 * but they show only that the code follows the chart, and not that the chart is safe.
 */
import type { AnyStateMachine } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import type { CoverageData } from "../coverage.ts";

/** By chart: the events that the measured runs and searches do not send. This list only shrinks. */
const KNOWN_UNSENT: Readonly<Record<string, readonly string[]>> = {
  peer: ["STANDALONE_REFUSED", "LISTEN_FAILED", "EPOCH_OVERTAKEN"],
  suspicion: ["HISTORY_ELSEWHERE", "EPOCH_OVERTAKEN", "OTHER_HISTORY"],
  "observed-server": ["INQUIRY_CLOSED", "INQUIRY_REFUSED"],
  "leadership-transfer": [
    "LEADERSHIP_LOST",
    "COUNTER_EXHAUSTED",
    "SUCCESSOR_UNREACHABLE",
    "QUORUM_UNREACHABLE",
  ],
  "server-connection": ["SILENT", "OVERFLOWED", "IDENTITY_REQUIRED", "IDENTIFIED"],
  recovery: ["LOGS_EMPTY", "LOGS_HOLD_TXNS"],
  storage: ["DAMAGE_FOUND", "SCRUB_ENDED", "SNAPSHOT_COVERS"],
  "client-connection": [
    "SERVERS_CHANGED",
    "PROTOCOL_VIOLATED",
    "EXPIRY_PASSED",
    "LOGIN_REQUIRED",
    "AUTH_REFUSED",
    "WRITABLE_SERVER_FOUND",
    "RENEWAL_REQUESTED",
  ],
};

/** The event in the key of a transition, "path EVENT#index". */
const eventOf = (key: string): string => key.slice(key.indexOf(" ") + 1, key.lastIndexOf("#"));

/** A sentence for each event of the chart that is neither sent nor known to be unsent. */
export function unsentEventsOf(machine: AnyStateMachine, { charts }: CoverageData): string[] {
  const sent = Object.entries(charts[machine.id] ?? {})
    .filter(([, sources]) => sources.includes("run") || sources.includes("model"))
    .map(([key]) => eventOf(key));
  const accountedFor = [...sent, ...(KNOWN_UNSENT[machine.id] ?? []), "always"];

  const place =
    machine.id === "session"
      ? "Add an order to model-tests/session-orders.ts, which both use"
      : "Add an operation that causes it to model-tests/simulator/operations.ts";

  return [...new Set([...new ChartCoverage(machine).taken.keys()].map(eventOf))]
    .filter((event) => !accountedFor.includes(event) && !event.startsWith("xstate."))
    .map(
      (event) =>
        `No search and no simulated run sends ${event} to the chart ${machine.id}. ${place}. ` +
        "Then run: npm run refresh -- coverage",
    );
}
