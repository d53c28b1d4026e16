/**
 * The live page's table of the clients that are connected to a server. Selecting a session shows
 * its ephemeral znodes and its watches. A `Source` is the page's view of one server.
 */
import { useReducer, useRef, useState } from "preact/hooks";
import { timeText } from "../player/state-texts.ts";
import { usePolling } from "./polling.ts";
import { NOT_ASKED, type SessionDetails, type Source } from "./source.ts";
import { visibleName } from "./visible-name.ts";

const REFRESH_MS = 3000;
const MAX_CLIENTS = 50;
const MAX_PATHS = 100;
const COLUMNS = ["session", "address", "requests", "waiting", "mean ms", "last"];

/** Polls the server for its connections, and shows them. */
export function Clients({ source }: { readonly source: Source }) {
  // Polling starts again whenever the array is another one, so it is created only once.
  const [sources] = useState([source]);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const container = useRef<HTMLDivElement>(null);

  // A server may have thousands of clients, so they are listed only while somebody can see them.
  const refresh = async (polled: Source): Promise<void> => {
    if (isOnScreen(container.current)) await polled.refreshClients();
  };
  usePolling(sources, REFRESH_MS, refresh, () => redraw(undefined));

  return (
    <div ref={container}>
      <ClientTable source={source} />
    </div>
  );
}

function isOnScreen(element: Element | null): boolean {
  const { top = 0, bottom = 0 } = element?.getBoundingClientRect() ?? {};
  return top < innerHeight && bottom > 0;
}

function ClientTable({ source }: { readonly source: Source }) {
  const [chosen, choose] = useState<{
    readonly sessionId: string;
    readonly details: SessionDetails;
  } | null>(null);

  const { clients, problem } = source;
  if (problem !== null || clients === null) return <p>{problem ?? NOT_ASKED}</p>;
  if (clients.length === 0) return <p>No client is connected.</p>;

  const toggleDetails = async (sessionId: string): Promise<void> => {
    if (chosen?.sessionId === sessionId) {
      choose(null);
    } else {
      choose({ sessionId, details: await source.sessionDetails(sessionId) });
    }
  };

  const sessionCell = (id: string | undefined) =>
    id === undefined ? (
      "none yet"
    ) : (
      <button
        type="button"
        class="session"
        aria-expanded={id === chosen?.sessionId}
        onClick={() => void toggleDetails(id)}
      >
        {`0x${BigInt.asUintN(64, BigInt(id)).toString(16)}`}
      </button>
    );

  return (
    <>
      <table>
        <thead>
          <tr>
            {COLUMNS.map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {clients.slice(0, MAX_CLIENTS).map((client) => (
            <tr key={client.remote_socket_address}>
              <td>{sessionCell(client.session_id)}</td>
              <td>{client.remote_socket_address}</td>
              <td>{client.packets_received}</td>
              <td>{client.outstanding_requests}</td>
              <td>
                {client.avg_latency === undefined ? "" : Math.round(client.avg_latency * 100) / 100}
              </td>
              <td>{client.last_operation}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {clients.length > MAX_CLIENTS && <p>and {clients.length - MAX_CLIENTS} more</p>}
      {chosen?.details.error != null && <p>{chosen.details.error}.</p>}
      {chosen?.details.error === null && (
        <>
          <p class="hint">At {timeText(chosen.details.atMs)}, the session had these:</p>
          <Paths title="Ephemeral znodes" paths={chosen.details.ephemerals} />
          <Paths title="Watches" paths={chosen.details.watched} />
        </>
      )}
    </>
  );
}

function Paths({ title, paths }: { readonly title: string; readonly paths: readonly string[] }) {
  return (
    <>
      <h3>
        {title}: {paths.length}
      </h3>
      <ul class="paths">
        {paths.slice(0, MAX_PATHS).map((path) => (
          <li key={path}>{visibleName(path)}</li>
        ))}
        {paths.length > MAX_PATHS && <li>and {paths.length - MAX_PATHS} more</li>}
      </ul>
    </>
  );
}
