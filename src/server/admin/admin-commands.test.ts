/**
 * Answers are compared with recordings of Apache ZooKeeper 3.8.0: they must have the same fields in
 * the same format.
 */
import { describe, expect, test } from "vitest";
import {
  exampleServer,
  memberConfig,
  standaloneConfig,
} from "../../../harness/in-memory/example-server-view.ts";
import { ADMIN_COMMAND_NAMES, answerCommand } from "./admin-commands.ts";
import type { ServingMode } from "./view.ts";

function ask(
  name: string,
  mode: ServingMode | null = "standalone",
  query: Record<string, string> = {},
): string {
  const server = exampleServer(
    mode,
    mode === "standalone" || mode === null ? undefined : memberConfig,
  );
  return [...answerCommand(server, name, (key) => query[key])].join("");
}

describe("the form", () => {
  test("is Jackson's: blanks around colons, arrays on one line, 64-bit numbers", () => {
    expect(ask("hash")).toBe(`{
  "digests" : [ {
    "zxid" : 128,
    "digest" : 4061445261,
    "digest_version" : 2
  }, {
    "zxid" : 256,
    "digest" : -2,
    "digest_version" : 2
  } ],
  "command" : "hash",
  "error" : null
}`);

    expect(ask("watches_by_path")).toContain('"/q" : [ 72057675038064640 ],');
    expect(ask("voting_view")).toContain('"current_config" : { },');
    expect(ask("server_stats")).toContain('"avg_latency" : 2.5,');
  });

  test("errors are returned as answers", () => {
    expect(ask("nosuch")).toBe(
      '{\n  "command" : "nosuch",\n  "error" : "Unknown command: nosuch"\n}',
    );
    expect(JSON.parse(ask("SRVR"))).toEqual({ command: "SRVR", error: "Unknown command: SRVR" });

    expect(ask("leader")).toBe(
      '{\n  "error" : "server is not initialized",\n  "command" : "leader"\n}',
    );
    expect(JSON.parse(ask("stmk")).error).toBe("setTraceMask requires long traceMask argument");

    expect(JSON.parse(ask("stmk", "standalone", { traceMask: "306" }))).toMatchObject({
      tracemask: 306,
      error: null,
    });
  });
});

test("a server that does not serve returns an error, except for commands that need no data", () => {
  const error = "This ZooKeeper instance is not currently serving requests";
  for (const name of ADMIN_COMMAND_NAMES) {
    const always =
      /^(charts|environment|messages|[gs]et_trace_mask|system_properties|zabstate)$/.test(name);
    const answer = JSON.parse(ask(name, null, { traceMask: "1" }));
    expect(answer.error, name).toBe(always ? null : error);
  }
});

test("for short names, the answer contains the long name", () => {
  for (const [short, long] of [
    ["srvr", "server_stats"],
    ["config", "configuration"],
    ["lead", "leader"],
    ["mntr", "monitor"],
  ]) {
    expect(JSON.parse(ask(short!, "leader"))).toMatchObject({ command: long, error: null });
  }
});

test("the configuration has the keys that Apache ZooKeeper gives it", () => {
  expect(Object.keys(JSON.parse(ask("configuration")))).toEqual([
    "client_port",
    "data_dir",
    "data_log_dir",
    "tick_time",
    "max_client_cnxns",
    "min_session_timeout",
    "max_session_timeout",
    "server_id",
    "client_port_listen_backlog",
    "command",
    "error",
  ]);
});

test("the messages command returns elections' messages, and what a leader's broadcast has reached", () => {
  const answer = JSON.parse(ask("messages", "leader"));
  expect(answer.messages).toEqual([[2400.1, "to", 2, "votes for 1", 5, 1]]);
  expect(answer).toMatchObject({
    messages_written: 7,
    last_proposed: 2 ** 32 + 0x12,
    last_committed: 2 ** 32 + 0x12,
  });
  expect(answer.learners).toEqual([{ id: 2, kind: "observer", unacked_txns: 0, requests: 4 }]);

  expect(JSON.parse(ask("messages", "follower", { after: "7" }))).toMatchObject({
    messages: [],
    last_proposed: null,
    learners: [],
  });
});

test("the charts command returns only new steps", () => {
  const after = (count: number) => JSON.parse(ask("charts", "leader", { after: String(count) }));

  expect(after(0)).toMatchObject({
    server: 1,
    mode: "leader",
    steps_written: 2000,
    packets_received: 16,
  });
  expect(after(0).steps).toHaveLength(2);

  expect(after(1999).steps).toEqual([
    [2500, "peer", "leading.synchronization", "NEWLEADER_ACKED", "leading.broadcast"],
  ]);
  expect(after(2000).steps).toEqual([]);

  // Only a client that has missed steps needs to be told how the charts came into their states.
  expect(after(1997).last_changes).toEqual([[5, "recovery", "reading", "READ", "done"]]);
  expect(after(1998).last_changes).toEqual([]);

  // The client passes a step number from before the server's restart.
  expect(after(9000).steps).toHaveLength(2);
});

test.each([
  "ssl.keyStore.password hunter2",
  "ssl.keyStore.password=\\\n  hunter2",
  "ssl.keyStore.password=\nhunter2",
  "ssl.keyStore.p\\u0061ssword:hunter2",
  "ssl.keyStore.pasword=hunter2",
  "# ssl.keyStore.password=hunter2",
  "dataLogDir=/log\\\nssl.keyStore.password=hunter2",
  "zookeeper.DigestAuthenticationProvider.superDigest\tsuper:hunter2",
])("icfg does not show the secret in %j", (line) => {
  const server = exampleServer("standalone", {
    ...standaloneConfig,
    text: `tickTime=2000\n${line}\n`,
  });
  const answer = [...answerCommand(server, "icfg", () => undefined)].join("");
  expect(answer).toContain("tickTime=2000");
  expect(answer).not.toContain("hunter2");
});
