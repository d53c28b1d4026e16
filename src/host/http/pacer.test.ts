import { expect, test } from "vitest";
import type { HttpConnection } from "./http-connection.ts";
import { Pacer } from "./pacer.ts";

test("the oldest and the newest of the waiting connections get turns alternately", async () => {
  const pacer = new Pacer();
  const order: number[] = [];
  const wait = async (number: number) => {
    await pacer.waitForTurn({ destroyed: false } as HttpConnection);
    order.push(number);
  };

  await Promise.all([1, 2, 3, 4, 5].map(wait));
  expect(order).toEqual([1, 5, 2, 4, 3]);
});
