import { expect, test } from "vitest";
import { edited } from "./edited-build.ts";
import { SERVERS_DELETIONS } from "./servers-mutants.ts";

test("the code that each mutant of whole servers deletes occurs exactly once in the build", () => {
  for (const deletion of SERVERS_DELETIONS) expect(() => edited(deletion), deletion.name).not.toThrow();
});
