/**
 * Plants the slowdown PLANTED_SLOWDOWN (catalogue.ts) in a server. The bench loads this module
 * before the server's own (`node --import`), and it wraps their methods.
 *
 * The sizes were chosen by trial. Most are counted in steps of work and not in time, so that they
 * cost about the same share on a faster machine.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Socket } from "node:net";
import { isMainThread, Worker } from "node:worker_threads";
import { required } from "../../src/common/assert.ts";
import { THRESHOLDS } from "../../src/common/threshold.ts";
import { NodeDisk } from "../../src/host/disk/disk.ts";
import { Reads } from "../../src/server/requests/read/reads.ts";
import { Server } from "../../src/server/server.ts";
import { DataTree } from "../../src/server/tree/data-tree.ts";
import { Database } from "../../src/server/tree/database.ts";
import type { SlowdownName } from "./catalogue.ts";

const PLANTS: Readonly<Record<SlowdownName, () => void>> = {
  cpu: () => after(Reads.prototype, "answer", () => work(350)),

  blocking: () =>
    after(
      Reads.prototype,
      "answer",
      everyNth(1000, () => block(1)),
    ),

  "frequent-blocking": () =>
    after(
      Reads.prototype,
      "answer",
      everyNth(100, () => block(1)),
    ),

  "large-values": () =>
    after(DataTree.prototype, "hasLongData", (tree, [node]) => {
      if (tree.dataLength(node) > 8192) work(20_000);
    }),

  garbage: () => {
    // Garbage that dies young is nearly free, so each piece is kept for a while.
    const kept: unknown[] = [];
    let reads = 0;
    after(Reads.prototype, "answer", () => {
      kept[reads++ % 20_000] = new Array(12).fill(reads);
    });
  },

  background: () => {
    const loop = `
      const cell = new Int32Array(new SharedArrayBuffer(4));
      for (;;) {
        for (const endMs = performance.now() + 1; performance.now() < endMs; );
        Atomics.wait(cell, 0, 0, 7);
      }`;
    new Worker(loop, { eval: true }).unref();
  },

  "small-batches": () => {
    required(
      THRESHOLDS.get("largest group"),
      'The log writer has a threshold named "largest group".',
    ).value = 170_000;
  },

  snapshots: () =>
    after(NodeDisk.prototype, "perform", (_disk, [effect]) => {
      const beginsFile = effect.type === "disk.write" && effect.offset === 0;
      if (beginsFile && effect.file.includes("snapshot")) work(70_000_000);
    }),

  nodes: () => after(Database.prototype, "apply", (database) => work(database.nodeCount / 4)),

  watches: () => {
    let watches = 0;
    after(Server.prototype, "step", ({ view }) => {
      watches = view.watches.watchCount();
    });
    after(Database.prototype, "apply", () => work(watches / 3));
  },

  connections: () =>
    after(Server.prototype, "step", ({ view }, [input]) => {
      if (input.type === "TURN_ENDED") work(view.connectionCount() * 60);
    }),

  flush: () => {
    // The log is opened with O_DSYNC, so a write is a flush. Only the log is written with fs.write.
    const write = fs.write as (...args: unknown[]) => void;
    const isDelayed = oneIn(2);
    fs.write = ((...args: unknown[]) => {
      if (isDelayed()) {
        setTimeout(write, 1, ...args);
      } else {
        write(...args);
      }
    }) as typeof fs.write;
    syncBuiltinESMExports();
  },

  packet: () =>
    // Only the connections to other servers are opened by a server itself.
    after(Socket.prototype, "connect", (socket) => {
      const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
      const isDelayed = oneIn(4);
      socket.write = (...args: unknown[]) => {
        if (isDelayed()) {
          socket.cork();
          setTimeout(() => socket.uncork(), 1);
        }
        return write(...args);
      };
    }),

  stall: () => void setInterval(block, 500, 15).unref(),

  "late-turns": () => {
    let inputs = 0;
    let wasBusy = false;
    after(Server.prototype, "step", (_server, [input]) => {
      inputs++;
      if (input.type !== "TURN_ENDED") return;

      wasBusy = inputs > 3;
      inputs = 0;
    });

    // The host ends a turn in an immediate. It keeps no handle of that one, unlike of its timers.
    const onTime = globalThis.setImmediate;
    const isLate = oneIn(100);
    globalThis.setImmediate = ((callback: () => void) =>
      callback.name.includes("endTurn") && !wasBusy && isLate()
        ? setTimeout(callback, 1)
        : onTime(callback)) as typeof setImmediate;
  },

  "write-cpu": () => {
    let isFirst = true;
    after(Server.prototype, "step", (_server, [input]) => {
      isFirst ||= input.type === "TURN_ENDED";
    });
    after(Database.prototype, "apply", () => {
      if (isFirst) work(80_000);
      isFirst = false;
    });
  },
};

type Method = (...args: never[]) => unknown;

/** Makes a method do something more after its own work. */
function after<Name extends string, Owner extends Record<Name, Method>>(
  prototype: Owner,
  name: Name,
  more: (self: Owner, args: Parameters<Owner[Name]>) => void,
): void {
  const original: Method = prototype[name];
  prototype[name] = function (this: Owner, ...args: Parameters<Owner[Name]>) {
    const result = original.apply(this, args);
    more(this, args);
    return result;
  } as Method as Owner[Name];
}

/** Returns a function that is true at every nth call. */
function oneIn(n: number): () => boolean {
  let calls = 0;
  return () => ++calls % n === 0;
}

function everyNth(n: number, action: () => void): () => void {
  const isDue = oneIn(n);
  return () => {
    if (isDue()) action();
  };
}

/** The work writes its result here, so that the compiler cannot leave it out. */
const cell = new Int32Array(new SharedArrayBuffer(4));

/** A step takes a nanosecond or two. */
function work(steps: number): void {
  let value = cell[0] as number;
  for (let step = 0; step < steps; step++) value = (Math.imul(value, 31) + step) | 0;
  cell[0] = value;
}

/** Stops the thread without using the CPU, as a synchronous system call would. */
function block(ms: number): void {
  Atomics.wait(cell, 0, cell[0] as number, ms);
}

// A worker thread loads this module too.
if (isMainThread) PLANTS[process.env["PLANTED_SLOWDOWN"] as SlowdownName]();
