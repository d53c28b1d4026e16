import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { standaloneConfig } from "../../harness/in-memory/example-server-view.ts";
import { cryptography } from "./environment.ts";
import { transportsFor } from "./transports.ts";

function transportsWith(password: string | null) {
  const login = password === null ? null : { username: "zk", password };
  const quorumAuth = { login, users: new Map([["zk", "right"]]), required: true };
  return transportsFor(
    { ...standaloneConfig, quorumAuth },
    () => [],
    cryptography,
    () => {},
  );
}

describe.for(["election", "quorum", "observerMaster"] as const)(
  "with logins, the %s port",
  (port) => {
    test.for([
      { password: "right", accepts: true },
      { password: "wrong", accepts: false },
      { password: null, accepts: false },
    ])("accepts the password $password: $accepts", async ({ password, accepts }) => {
      let hasAccepted = false;
      const server = transportsWith("right")[port].server(
        (socket) => {
          hasAccepted = true;
          socket.end();
        },
        () => {},
      );
      onTestFinished(() => void server.close());
      await once(server.listen(0, "127.0.0.1"), "listening");

      // An observer connects to its master as a learner does to the leader.
      const caller = transportsWith(password)[port === "election" ? port : "quorum"];
      const introduce = () => {
        socket.write(Buffer.alloc(20));
        socket.write(Buffer.from("hello"));
      };
      const socket = caller.connect(
        "127.0.0.1",
        (server.address() as AddressInfo).port,
        introduce,
        () => {},
      );
      await new Promise((closed) => socket.on("error", () => {}).on("close", closed));

      expect(hasAccepted).toBe(accepts);
    });
  },
);
