import { expect, test } from "vitest";
import { assign } from "xstate";
import { assignments, effectNames } from "./effect-names.ts";

interface Args {
  readonly context: { readonly epoch: number; readonly voters: readonly number[] };
  readonly event: { readonly from?: number };
}

test("an effect is shown by its name, with the constants that distinguish it", () => {
  expect(effectNames("socket.drop")).toEqual(["socket.drop"]);
  expect(effectNames({ type: "packet.send", params: { packet: "ACK", epoch: 1 } })).toEqual([
    "packet.send ACK",
  ]);
});

test("constants among computed params are found without a context or an event", () => {
  const params = ({ context, event }: Args) => ({
    packet: "ACK",
    epoch: context.epoch + 1,
    to: context.voters.filter((id) => id !== event.from),
  });
  expect(effectNames({ type: "packet.send", params })).toEqual(["packet.send ACK"]);
});

test("hot actions and assignments are not effects", () => {
  expect(effectNames({ type: "hot", params: { handler: "leader.ack" } })).toEqual([]);
  expect(effectNames(assign({ epoch: 1 }))).toEqual([]);
});

test("assignments show the source of the new value if it is simple", () => {
  const assigned = { type: "xstate.assign" };
  const byField = {
    epoch: ({ event }: Args) => event.from,
    voters: ({ context }: Args) => [context.epoch],
    joined: true,
  };
  expect(assignments([{ ...assigned, assignment: byField }])).toEqual([
    "epoch ← event.from",
    "voters ← …",
    "joined ← true",
  ]);

  const computed = ({ context }: Args) => ({
    from: context.epoch,
    voters: context.voters.slice(1, 2),
  });
  expect(assignments([{ ...assigned, assignment: computed }])).toEqual([
    "from ← context.epoch",
    "voters ← …",
  ]);

  const returned = ({ context }: Args) => {
    const [epoch, ...voters] = context.voters;
    return { epoch, voters };
  };
  expect(assignments([{ ...assigned, assignment: returned }])).toEqual(["epoch ← …", "voters ← …"]);

  expect(assignments(["log.keep"])).toEqual([]);
});
