/** Asks the servers of a StatefulSet about their state. This needs no session and no login. */

/** A pod answers on this port from the moment when it is told to stop. */
export const STOP_PORT = 2889;

const ADMIN_PORT = 8080;
const TIMEOUT_MS = 2000;

/**
 * - `staying`: the server serves, and has not been told to stop.
 * - `waiting`: it serves, and waits until it may stop.
 * - `leaving`: it serves, but may stop at any moment.
 * - `down`: it does not serve, or does not answer.
 */
export type PeerState = "staying" | "waiting" | "leaving" | "down";

export async function stateOf(host: string): Promise<PeerState> {
  // This port closes after the server has ended. So it is asked first: in the other order, a pod
  // that ends between the two questions would seem to stay.
  const intention = await get(host, STOP_PORT, "")
    .then((response) => response.text())
    .then(
      (answer): PeerState => (answer === "waiting" ? "waiting" : "leaving"),
      (error: Error): PeerState => (isRefused(error) ? "staying" : "down"),
    );

  return intention !== "down" && (await isServing(host)) ? intention : "down";
}

/** Whether the server is part of a quorum. One in read-only mode is ready, but has none. */
export async function isServing(host: string): Promise<boolean> {
  try {
    if (!(await get(host, ADMIN_PORT, "readyz")).ok) return false;

    const response = await get(host, ADMIN_PORT, "commands/is_read_only");
    return ((await response.json()) as { read_only?: boolean }).read_only === false;
  } catch {
    return false;
  }
}

/** The ids of the voters as this server knows them; null if it does not tell. */
export async function votersAt(host: string): Promise<number[] | null> {
  try {
    const response = await get(host, ADMIN_PORT, "commands/voting_view");
    const { current_config: voters } = (await response.json()) as { current_config: object };
    return Object.keys(voters).map(Number);
  } catch {
    return null;
  }
}

function get(host: string, port: number, path: string): Promise<Response> {
  return fetch(`http://${host}:${port}/${path}`, {
    headers: { connection: "close" },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
}

function isRefused({ cause }: Error): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.code === "ECONNREFUSED";
}
