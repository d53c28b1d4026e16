import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import { guardIn } from "./guard-places.ts";

test("every guard of the proof is found in the line that states it or its action", () => {
  const notFound = Object.entries(PROTOCOL.actions).flatMap(([action, { guards }]) =>
    Object.keys(guards).flatMap((guard) => {
      const found = guardIn(`s1, peer: ${action}(s = s1) needs "${guard}". But: nothing.`);
      const [file, line] = found?.place.split(":") ?? [];
      const text = file && readFileSync(inCheckout(file), "utf8").split("\n")[Number(line) - 1];
      return text?.includes(guard) || text === `  ${action}: {` ? [] : `${action}: ${guard}`;
    }),
  );

  expect(notFound).toEqual([]);
});
