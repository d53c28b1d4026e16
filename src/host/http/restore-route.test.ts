import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { exampleServer, standaloneConfig } from "../../../harness/in-memory/example-server-view.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "../../server/persistence/adler32.ts";
import {
  snapshotHeader,
  snapshotTrailer,
} from "../../server/persistence/snapshot/snapshot-format.ts";
import { Database } from "../../server/tree/database.ts";
import { TreeSnapshotter } from "../../server/tree/tree-snapshotter.ts";
import type { Caller } from "./http-service.ts";
import { restoreRoutes } from "./restore-route.ts";

function emptySnapshot(): Buffer {
  const source = new TreeSnapshotter(new Database());
  const pieces = [snapshotHeader()];
  for (let slice = source.next(1000); slice !== null; slice = source.next(1000)) {
    pieces.push(Buffer.from(slice));
  }
  const bytes = Buffer.concat(pieces);
  return Buffer.concat([
    bytes,
    snapshotTrailer(adler32(ADLER_START, bytes, 0, bytes.length), null),
  ]);
}

test("a tree that arrives while another one is being restored is refused", async () => {
  const server = exampleServer("standalone");
  const [route] = restoreRoutes({
    commandUrl: "/commands",
    server,
    config: { ...standaloneConfig, restoreIntervalMs: 0 },
    replaceTree: () => new Promise((resolve) => setTimeout(() => resolve(5 as Zxid), 20)),
  });
  const restore = () => {
    const request = Object.assign(Readable.from([emptySnapshot()]), {
      method: "POST",
      headers: {},
    });

    return route!.handle(
      request as unknown as IncomingMessage,
      new URL("http://localhost/"),
      {} as Caller,
    );
  };

  const [first, second] = await Promise.all([restore(), restore()]);
  expect(first.body).toContain('"last_zxid" : 5');
  expect(second).toMatchObject({
    status: 409,
    body: expect.stringContaining("another restore is in progress"),
  });

  expect((await restore()).body).toContain('"last_zxid" : 5');
});
