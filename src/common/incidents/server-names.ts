/** Texts that all messages of this folder use. */

/** The id 0 means a standalone server, or a server whose log does not contain its id. */
export function serverName(server: number): string {
  return server === 0 ? "the server" : `server ${server}`;
}

export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 60_000
    ? `${(ms / 1000).toFixed(1)} s`
    : `${Math.floor(ms / 60_000)} min ${Math.round((ms % 60_000) / 1000)} s`;
}

export function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}
