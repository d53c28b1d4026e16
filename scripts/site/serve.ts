/** Serves a built site on this machine, as a host of static files would. */
import { once } from "node:events";
import { readFileSync, statSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".gif": "image/gif",
  ".woff2": "font/woff2",
};

/** @param port 0 chooses a free one */
export async function serveSite(
  folder: string,
  base: string,
  port: number,
): Promise<{ server: Server; url: string }> {
  const server = createServer((request, response) => {
    // The parser of URLs removes every "..", and nothing is decoded afterwards.
    const { pathname } = new URL(`http://localhost/${request.url?.slice(1)}`);
    const asked = join(folder, pathname.replace(/\/$/, "/index.html").slice(base.length));
    const exists = pathname.startsWith(base) && isFile(asked);

    const file = exists ? asked : join(folder, "404.html");
    const type = CONTENT_TYPES[extname(file)] ?? "text/plain; charset=utf-8";
    response.writeHead(exists ? 200 : 404, { "content-type": type });
    response.end(isFile(file) ? readFileSync(file) : "The site is being built again.");
  });

  await once(server.listen(port, "127.0.0.1"), "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}` };
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
