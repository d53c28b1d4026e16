/** The options of `connect` reach the connection, and their defaults are the safe ones. */
import { expect, test } from "vitest";
import { JuteReader } from "../common/protocol/jute/jute-reader.ts";
import { ConnectRequest } from "../common/protocol/records.ts";
import { TestEnsemble } from "../testing/index.ts";
import { type ClientOptions, connect } from "./connect.ts";
import { LENGTH_BYTES } from "./connection/request.ts";
import type { ClientRuntime } from "./io.ts";
import { systemEnvironment } from "./system/clock.ts";

/** The ConnectRequest that a client with these options sends first. */
function handshakeOf(options: ClientOptions) {
  const written: Buffer[] = [];
  const runtime: ClientRuntime = {
    environment: systemEnvironment,
    open: () => (effect) => {
      if (effect.type === "socket.write") written.push(effect.bytes);
    },
  };

  connect("a:1", { ...options, runtime }).core.socketConnected(1);
  return ConnectRequest.read(new JuteReader(written[0]!.subarray(LENGTH_BYTES)));
}

test("a client accepts a read-only server only if it is told to", () => {
  expect(handshakeOf({}).readOnly).toBe(false);
  expect(handshakeOf({ readOnly: true }).readOnly).toBe(true);
});

test("a client that continues a session ends with it, instead of beginning another", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const first = ensemble.connect();
  await first.connected();
  const session = { id: first.sessionId, password: first.sessionPassword };
  await first.close();

  const second = ensemble.connect({ session });
  await ensemble.advance(200);
  expect(second.state).toBe("expired");
});

test("a client with `sasl` does not use a server that cannot log it in", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const zk = ensemble.connect({ sasl: { username: "ann", password: "secret" } });
  await expect(zk.create("/x")).rejects.toThrow();
  expect(await ensemble.tree()).toEqual({});
});
