import { once } from "node:events";
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { type BudgetedPort, DescriptorBudget } from "./descriptor-budget.ts";

/** This leaves 100 descriptors for connections. */
const LIMIT = 200;

function port(maxAnonymous = Number.POSITIVE_INFINITY): BudgetedPort {
  return { name: "test", maxAnonymous, logger: () => {} };
}

function setUp() {
  const budget = new DescriptorBudget(() => LIMIT);
  const accept = (count: number, at: BudgetedPort, { isIdentified = false } = {}) =>
    Array.from({ length: count }, () => {
      const socket = new Socket();
      budget.accepted(socket, at);
      budget.identifyBy(socket, () => isIdentified);
      return socket;
    });
  return { budget, accept };
}

const openCount = (sockets: Socket[]) => sockets.filter(({ destroyed }) => !destroyed).length;

test("a flood displaces its own oldest connections, and no session or newcomer of another port", () => {
  const { accept } = setUp();
  const flooded = port();
  const elsewhere = accept(3, port());
  const sessions = accept(80, flooded, { isIdentified: true });
  const flood = accept(500, flooded);

  expect(openCount(elsewhere)).toBe(3);
  expect(openCount(sessions)).toBe(80);
  expect(openCount(flood)).toBe(17);
  expect(openCount(flood.slice(-17))).toBe(17);
});

test("a flood of silent connections does not displace a slow handshake, nor the reverse", () => {
  const speak = (sockets: Socket[]) =>
    sockets.map((socket) => Object.defineProperty(socket, "bytesRead", { value: 1 }));

  const one = { ...setUp(), at: port() };
  const handshakes = speak(one.accept(3, one.at));
  one.accept(500, one.at);
  expect(openCount(handshakes)).toBe(3);

  // A newcomer is silent until its first bytes arrive.
  const other = { ...setUp(), at: port() };
  speak(other.accept(100, other.at));
  const newcomer = other.accept(1, other.at);
  for (let count = 0; count < 20; count++) speak(other.accept(1, other.at));
  expect(openCount(newcomer)).toBe(1);
});

test("a connection to another server takes the place of an anonymous one", () => {
  const { budget, accept } = setUp();
  const flood = accept(100, port());
  budget.opened(new Socket());

  expect(openCount(flood)).toBe(99);
});

test("if no connection is anonymous, a new one is refused until another has closed", async () => {
  const { accept } = setUp();
  const [first] = accept(100, port(), { isIdentified: true });
  expect(openCount(accept(1, port()))).toBe(0);

  await once(first!.destroy(), "close");
  expect(openCount(accept(1, port()))).toBe(1);
});

test("a connection that the server has closed is anonymous again", () => {
  const { budget, accept } = setUp();
  const clients = port();
  const [first] = accept(101, clients, { isIdentified: true });
  budget.finished(first!);

  expect(openCount(accept(1, clients))).toBe(1);
  expect(first!.destroyed).toBe(true);
});

test("the memory of a port limits only its anonymous connections", () => {
  const { accept } = setUp();
  const small = port(5);
  const sessions = accept(20, small, { isIdentified: true });

  expect(openCount(accept(20, small))).toBe(5);
  expect(openCount(sessions)).toBe(20);
});
