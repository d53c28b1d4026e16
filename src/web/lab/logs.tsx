/**
 * The lab's table of the ends of all logs: a row for each server, and a column for each txn that
 * any of them has logged.
 */
import { counterOf, epochOf } from "../../../spec/vocabulary.ts";
import type { TxnState } from "../../testing/host/log-watch.ts";
import type { LabEnsemble } from "./lab-ensemble.ts";

const COLUMNS = 12;

/** The legend: what can have become of a txn at a server. */
const MEANINGS: Readonly<Record<TxnState, string>> = {
  logged: "logged",
  committed: "committed",
  applied: "only in the tree",
  truncated: "cut by TRUNC",
  replaced: "replaced by SNAP",
};

/** A cell shows a zxid as "epoch.counter", and its style tells the state of the txn. */
export function Logs({ ensemble }: { readonly ensemble: LabEnsemble }) {
  const shown = ensemble.lastTxns(COLUMNS);
  return (
    <table class="logs" aria-label="Logs">
      <caption>
        {Object.entries(MEANINGS).map(([state, meaning]) => (
          <span key={state} class={state}>
            {meaning}
          </span>
        ))}
      </caption>
      {ensemble.logs.map((log, index) => (
        <tr>
          <th>log {index + 1}</th>
          {Array.from({ length: COLUMNS }, (_, column) => {
            const zxid = shown[column];
            const state = zxid === undefined ? null : log.stateOf(zxid);
            if (zxid === undefined || state === null) return <td />;

            const epoch = epochOf(zxid);
            const counter = counterOf(zxid);
            return (
              <td
                class={`${state} epoch-${epoch % 2}`}
                title={`epoch ${epoch}, transaction ${counter}: ${MEANINGS[state]}`}
              >
                {epoch}.{counter}
              </td>
            );
          })}
        </tr>
      ))}
    </table>
  );
}
