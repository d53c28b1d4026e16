/** What the compiler refuses in a server's options and commands. */
import { assertType, test } from "vitest";
import type { ServerOptions } from "../../src/host/start-server.ts";
import { query } from "../../src/server/admin/command.ts";

test("the compiler knows the options and the names of the settings", () => {
  const settings = { dataDir: "data", clientPort: 2181 };

  assertType<ServerOptions>({
    settings: {
      ...settings,
      "server.1": "a:1:2",
      "ssl.quorum.keyStore.location": "a.pem",
      forceSync: false,
    },
  });
  // @ts-expect-error: a misspelt key
  assertType<ServerOptions>({ settings: { dataDir: "data", snapCuont: 10 } });
  // @ts-expect-error: dataDir is missing
  assertType<ServerOptions>({ settings: { clientPort: 2181 } });
  // @ts-expect-error: both sources
  assertType<ServerOptions>({ settings, configFile: "zoo.cfg" });
});

test("a command that only reads cannot change the counters", () => {
  query({
    run: (view) => {
      // @ts-expect-error: counters can be read and not reset
      const { reset } = view.counters;
      // @ts-expect-error: nor can a field be set
      view.counters.packetsSent = 0;
      // @ts-expect-error: nor a series be added to
      view.counters.latency.add(1);
      return reset;
    },
  });
});
