import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { fingerprintOf, recordedFingerprints } from "./charts-shown.ts";
import { PICTURES, PICTURES_FOLDER, pathOf } from "./pictures.ts";

test("npm run pictures takes every file of docs/pictures", () => {
  const taken = PICTURES.map((picture) => basename(pathOf(picture)));
  expect(readdirSync(PICTURES_FOLDER).sort()).toEqual(taken.sort());
});

test.for(PICTURES.filter(({ views }) => views !== undefined))(
  "the picture $name shows the charts as they are",
  (picture) => {
    const remedy = `A chart has changed: run \`npm run pictures -- ${picture.name}\``;
    expect(recordedFingerprints()[picture.name], remedy).toBe(fingerprintOf(picture));
  },
);
