import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { PICTURES, PICTURES_FOLDER, pathOf } from "./pictures.ts";

test("npm run refresh takes every file of docs/pictures", () => {
  const taken = PICTURES.map((picture) => basename(pathOf(picture)));
  expect(readdirSync(PICTURES_FOLDER).sort()).toEqual(taken.sort());
});
