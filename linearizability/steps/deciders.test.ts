import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { DECIDERS } from "./deciders.ts";

test("every function that a report points to is defined in its file", () => {
  const missing = Object.values(DECIDERS)
    .flat()
    .flatMap(([file, ...names]) => {
      const source = readFileSync(inCheckout(file), "utf8");
      const isDefined = (name: string) =>
        RegExp(`(^ +(readonly |\\*)?|function\\*? )${name}( =|[(:<])`, "m").test(source);
      return names.filter((name) => !isDefined(name)).map((name) => `${name} in ${file}`);
    });

  expect([...new Set(missing)]).toEqual([]);
});
