/**
 * Finds the events that no simulated run and no search sends. The generated tests send every event,
 * but they show only that the code follows the chart, and not that the chart is safe.
 */
import type { AnyStateMachine } from "xstate";
import { ChartCoverage } from "../../../harness/chart-coverage.ts";
import type { CoverageData } from "../coverage.ts";

/** The event in the key of a transition, "path EVENT#index". */
const eventOf = (key: string): string => key.slice(key.indexOf(" ") + 1, key.lastIndexOf("#"));

/** A sentence for each event of the chart that nothing sends. */
export function unsentEventsOf(machine: AnyStateMachine, { charts }: CoverageData): string[] {
  const sent = Object.entries(charts[machine.id] ?? {})
    .filter(([, sources]) => sources.includes("run") || sources.includes("model"))
    .map(([key]) => eventOf(key));
  const accountedFor = [...sent, "always"];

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
