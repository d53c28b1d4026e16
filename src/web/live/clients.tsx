/** The clients of a server, with details of the selected one. */
import { useReducer, useRef, useState } from "preact/hooks";
import { useRepeated } from "./repeat.ts";
import type { SessionDetails, Source } from "./source.ts";

const REFRESH_MS = 3000;
const MAX_CLIENTS = 50;
const MAX_PATHS = 100;
const COLUMNS = ["session", "address", "requests", "waiting", "mean ms", "last"];

export function Clients({ source }: { readonly source: Source }) {
  const [sources] = useState([source]);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const shown = useRef<HTMLDivElement>(null);
  // A server may have thousands of clients, so they are listed only while somebody can see them.
  const list = async (it: Source): Promise<void> => {
    if (isOnScreen(shown.current)) await it.listClients();
  };
  useRepeated(sources, REFRESH_MS, list, () => redraw(undefined));
  return (
    <div ref={shown}>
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
    readonly has: SessionDetails;
  } | null>(null);
  const { clients, silence } = source;
  if (silence !== null) return <p>{silence}</p>;
  if (clients.length === 0) return <p>No client is connected.</p>;
  const show = async (sessionId: string): Promise<void> => {
    if (chosen?.sessionId === sessionId) {
      choose(null);
    } else {
      choose({ sessionId, has: await source.belongings(sessionId) });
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
        onClick={() => void show(id)}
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
      {chosen !== null && (
        <>
          <Paths title="Ephemeral znodes" paths={chosen.has.ephemerals} />
          <Paths title="Watches" paths={chosen.has.watched} />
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
          <li key={path}>{path}</li>
        ))}
      </ul>
    </>
  );
}
