import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { Authority, openssl } from "../../../harness/processes/certificates.ts";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { decryptIntoSharedBuffer } from "../net/shared-receive-buffer.ts";

/** Both ends of a TLS connection. Nobody reads the accepted one yet. */
async function pair() {
  const pem = readFileSync(new Authority(temporaryDirectory()).issue("server", "/CN=server"));
  const listener = createServer({ key: pem, cert: pem }).listen(0, "127.0.0.1");
  await once(listener, "listening");

  const { port } = listener.address() as AddressInfo;
  const client = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
  const [accepted] = (await once(listener, "secureConnection")) as [TLSSocket];
  onTestFinished(() => {
    client.destroy();
    accepted.destroy();
    listener.close();
  });
  return { client, accepted };
}

describe.skipIf(!openssl)("a TLS socket", () => {
  test("decrypts all its records into the same memory", async () => {
    const { client, accepted } = await pair();
    const memories = new Set<ArrayBufferLike>();
    decryptIntoSharedBuffer(accepted, (_, chunk) => memories.add(chunk.buffer));

    client.end(randomBytes(200_000));
    await once(accepted, "end");
    expect(memories.size).toBe(1);
  });

  // A megabyte fills the stream's buffer, so that Node stops reading.
  test.for([1, 40_000, 1_000_000])(
    "first passes on the %i bytes that were sent while its certificate was checked",
    async (earlyBytes) => {
      const { client, accepted } = await pair();
      const sent = randomBytes(earlyBytes + 100_000);
      client.write(sent.subarray(0, earlyBytes));
      await expect.poll(() => accepted.readableLength).toBeGreaterThan(0);

      const received: Buffer[] = [];
      decryptIntoSharedBuffer(accepted, (_, chunk) => received.push(Buffer.from(chunk)));
      client.end(sent.subarray(earlyBytes));

      await once(accepted, "end");
      expect(Buffer.concat(received).equals(sent)).toBe(true);
    },
  );
});
