/** What a server assumes of turns, timers, its exit and its directories (docs/host-contract.md). */

import { execFileSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { BOTH_HOSTS, RealHost, type ScriptedHost } from "../../harness/hosts/scripted-host.ts";
import { connectToItself, listen, QUIET_MS } from "../../harness/hosts/socket-contract.ts";
import type { Effect } from "../common/io/inputs-and-effects.ts";
import { ITEMS_PER_REPORT, onProgress } from "../common/progress.ts";
import { MembershipFiles } from "./config/membership-files.ts";
import { lockDirectories } from "./disk/directory-lock.ts";
import { environment } from "./environment.ts";

const HOUR_MS = 3_600_000;

/** Node's timers count whole milliseconds, on a clock that may be coarse by another one. */
const ROUNDING_MS = 2;

const setTimer = (id: string, delayMs: number): Effect => ({ type: "timer.set", id, delayMs });
const clearTimer = (id: string): Effect => ({ type: "timer.clear", id });
const exit = (code: number): Effect => ({ type: "process.exit", code, reason: "a test" });
const log = (message: string): Effect => ({
  type: "logger.write",
  logMessage: { level: "info", message },
});

const firedTimers = (host: ScriptedHost) => host.inputsOf("TIMER").map(({ id }) => id);

function fires(host: ScriptedHost, id: string): Promise<boolean> {
  return host.until(`the timer ${id}`, () => firedTimers(host).includes(id));
}

describe.for(BOTH_HOSTS)("on the $kind host", ({ start }) => {
  test("STARTED is the first input, and every input is followed by the end of its turn", async () => {
    const host = await start();
    await host.until("the first turn", () => host.inputs.length >= 2);
    host.emit(setTimer("a", 1));
    await host.until("two more turns", () => host.inputs.length >= 6);
    await host.pass(QUIET_MS);

    const expected = ["STARTED", "STOP", "TIMER"].flatMap((type) => [type, "TURN_ENDED"]);
    expect(host.inputs.map(({ type }) => type)).toEqual(expected);
  });

  test("effects wait for the end of the turn, and those of TURN_ENDED are performed last", async () => {
    const host = await start();
    host.logged.length = 0;
    host.react = ({ type }) => (type === "TURN_ENDED" ? [log("end")] : []);
    host.emit(log("a"), log("b"));
    host.emit(log("c"));
    expect(host.logged).toEqual([]);

    await host.until("the effects", () => host.logged.length >= 4);
    expect(host.logged).toEqual(["a", "b", "c", "end"]);
  });

  test("thousands of inputs in one turn keep their effects in order, and fire no timer early", async () => {
    const host = await start();
    host.logged.length = 0;
    const messages = Array.from({ length: 5000 }, (_, index) => String(index));

    host.emit(setTimer("later", HOUR_MS));
    for (const message of messages) host.emit(log(message));
    await host.until("the effects", () => host.logged.includes(messages.at(-1)!));

    expect(host.logged.filter((message) => /^\d+$/.test(message))).toEqual(messages);
    expect(firedTimers(host)).toEqual([]);
  });

  test.for([0, 1, 60])("a timer of %i ms fires once, and not early", async (delayMs) => {
    const host = await start();
    const setAtMs = host.nowMs;
    host.emit(setTimer("a", delayMs));
    await fires(host, "a");
    expect(host.nowMs - setAtMs).toBeGreaterThanOrEqual(delayMs - ROUNDING_MS);

    await host.pass(delayMs + QUIET_MS);
    expect(firedTimers(host)).toEqual(["a"]);
  });

  test("a timer fires before a longer wait that has begun after it", async () => {
    const host = await start();
    host.emit(setTimer("a", 100), log("set"));
    await host.until("the timer to be set", () => host.logged.includes("set"));
    await host.pass(100 + ROUNDING_MS);

    expect(firedTimers(host)).toEqual(["a"]);
  });

  test("a timer of a year does not fire at once", async () => {
    const host = await start();
    host.emit(setTimer("year", 365 * 24 * HOUR_MS), setTimer("last", QUIET_MS));
    await fires(host, "last");

    expect(firedTimers(host)).toEqual(["last"]);
  });

  describe.for([
    { how: "cleared", cancel: clearTimer("a") },
    { how: "set to a later time", cancel: setTimer("a", HOUR_MS) },
  ])("a timer that is $how", ({ cancel }) => {
    test.for([0, 5])("does not fire after its %i ms", async (delayMs) => {
      const host = await start();
      host.emit(setTimer("a", delayMs), cancel, setTimer("last", QUIET_MS));
      await fires(host, "last");

      expect(firedTimers(host)).toEqual(["last"]);
    });

    test.for([0, 5])("in the very turn in which its %i ms end does not fire", async (delayMs) => {
      const host = await start();
      host.react = (input) =>
        input.type === "TIMER" && input.id === "first" ? [cancel, setTimer("last", QUIET_MS)] : [];
      host.emit(setTimer("first", delayMs), setTimer("a", delayMs));
      await fires(host, "last");

      expect(firedTimers(host)).toEqual(["first", "last"]);
    });
  });

  test("after an exit, no effect is performed and no input arrives", async () => {
    const host = await start();
    host.emit(setTimer("a", 1), log("before"), exit(0), log("after"));
    await host.until("the exit", () => host.logged.includes("before"));
    host.inputs.length = 0;
    host.emit(log("after"));
    await host.pass(QUIET_MS);

    expect(host.logged).not.toContain("after");
    expect(host.inputs).toEqual([]);
  });
});

describe("on the real host", () => {
  const lock = (directory: string) =>
    lockDirectories([directory], { purpose: "a test", timeoutMs: 0, warn: () => {} });

  test("an input that arrives during a step waits until that step has ended", async () => {
    const host = await RealHost.start();
    host.logged.length = 0;
    host.react = () => {
      host.react = () => [];
      host.emit(log("second"));
      return [log("first")];
    };
    host.emit();
    await host.until("the effects", () => host.logged.length >= 2);
    host.emit();

    expect(host.logged).toEqual(["first", "second"]);
    expect(host.inputsOf("STOP")).toHaveLength(3);
  });

  test("an endless series of timers without a delay lets sockets be read", async () => {
    const host = await RealHost.start();
    const { dialed, accepted } = await connectToItself(host, await listen(host, "client"));
    host.react = ({ type }) => (type === "TIMER" ? [setTimer("slice", 0)] : []);
    host.emit(setTimer("slice", 0), dialed.write("ping"));

    expect(String(await accepted.receives(4))).toBe("ping");
  });

  test("a long series of inputs reports progress, so that other servers are asked to wait", async () => {
    const host = await RealHost.start();
    const report = vi.fn();
    onTestFinished(onProgress(report));
    for (let inputs = 0; inputs < ITEMS_PER_REPORT; inputs++) host.emit();

    expect(report).toHaveBeenCalled();
  });

  test.for([
    { acceptMs: 0, perTurn: [12] },
    { acceptMs: 50, perTurn: [3, 3, 3, 3] },
  ])(
    "a turn goes on accepting for its slice: $acceptMs ms for each",
    async ({ acceptMs, perTurn }) => {
      let nowMs = 0;
      const clock = vi.spyOn(environment, "monotonicMs").mockImplementation(() => nowMs);
      onTestFinished(() => clock.mockRestore());

      const host = await RealHost.start();
      const port = await listen(host, "client");

      const accepted: number[] = [];
      let inTurn = 0;
      host.react = ({ type }) => {
        if (type === "SOCKET_ACCEPTED") {
          inTurn++;
          nowMs += acceptMs;
        } else if (type === "TURN_ENDED" && inTurn > 0) {
          accepted.push(inTurn);
          inTurn = 0;
        }
        return [];
      };

      // This process is blocked meanwhile, so all connections wait in the kernel's queue.
      const script = `for (let i = 0; i < 12; i++)
        net.connect(${port}, "127.0.0.1", function () { this.unref(); })`;
      execFileSync(process.execPath, ["-e", script]);
      await host.until("all", () => host.inputsOf("SOCKET_ACCEPTED").length === 12 && inTurn === 0);

      expect(accepted).toEqual(perTurn);
    },
  );

  test.for(["STOP", "TURN_ENDED"])(
    "an exception at %s ends the server, and nothing of that turn is performed",
    async (failing) => {
      const host = await RealHost.start();
      host.emit(log("an answer"));
      host.react = ({ type }) => (type === failing ? expect.fail("a broken invariant") : []);
      host.emit();

      expect(await host.ended).toBe(2);
      await host.pass(QUIET_MS);
      expect(host.logged).toContain("the server is stopping because of an internal error");
      expect(host.logged).not.toContain("an answer");
    },
  );

  test("an exit waits until the last reconfig is in the configuration files", async () => {
    const host = await RealHost.start();
    let isWritten = false;
    vi.spyOn(MembershipFiles.prototype, "settled").mockImplementation(async () => {
      await host.pass(QUIET_MS);
      isWritten = true;
    });
    host.emit(exit(0));
    await host.ended;

    expect(isWritten).toBe(true);
  });

  test("each area of the disk is the directory that the settings name", async () => {
    const host = await RealHost.start();
    for (const [id, area] of (["data", "snap", "log"] as const).entries()) {
      host.emit({ type: "disk.write", id, area, file: area, offset: 0, bytes: [], sync: false });
    }
    await host.until("the writes", () => host.inputsOf("DISK_DONE").length === 3);

    expect(readdirSync(host.dataDir)).toContain("data");
    expect(readdirSync(join(host.dataDir, "version-2"))).toContain("snap");
    expect(readdirSync(join(host.dataLogDir, "version-2"))).toContain("log");
  });

  test.for(["dataDir", "dataLogDir"] as const)(
    "%s is locked from the start until the last write has ended",
    async (directory) => {
      const host = await RealHost.start();
      await expect(lock(host[directory])).rejects.toThrow("is in use");

      // Each of these writes needs at least one turn of the event loop.
      const count = 200;
      const write = { type: "disk.write", area: "log", file: "f", sync: false } as const;
      for (let id = 0; id < count; id++)
        host.emit({ ...write, id, offset: id, bytes: [Buffer.of(1)] });
      host.emit(exit(1));
      await new Promise(setImmediate);
      await expect(lock(host[directory])).rejects.toThrow("is in use");

      expect(await host.ended).toBe(1);
      expect(statSync(join(host.dataLogDir, "version-2", "f")).size).toBe(count);
      const release = await lock(host[directory]);
      release();
    },
  );
});
