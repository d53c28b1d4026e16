import { expect, test } from "vitest";
import { TextMap } from "./text-map.ts";

test("more keys than one Map gets are all found once, also after some were deleted", () => {
  const map = new TextMap<number>();
  const count = 2 ** 19 + 10;
  for (let key = 0; key < count; key++) map.set(`${key}`, key);
  map.delete("0");
  map.set(`${count - 1}`, -1);
  expect(map.size).toBe(count - 1);
  expect(map.get("0")).toBeUndefined();
  expect(map.get("1")).toBe(1);
  expect(map.get(`${count - 1}`)).toBe(-1);
  for (let key = 2; key < count; key++) map.delete(`${key}`);
  expect([...map.entries()]).toEqual([["1", 1]]);
});
