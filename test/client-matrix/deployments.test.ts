import { expect, test } from "vitest";
import { DEPLOYMENTS, FEATURES, featuresInUse } from "./deployments.ts";
import { LIBRARIES } from "./libraries.ts";

test.for(LIBRARIES)(
  "$name meets each pair of its features: both, each alone, and neither",
  (library) => {
    const supported = FEATURES.filter((feature) => !library.lacks.includes(feature));
    const cells = DEPLOYMENTS.map((deployment) => featuresInUse(deployment, library));

    for (const [index, first] of supported.entries()) {
      for (const second of supported.slice(index + 1)) {
        const combinations = cells.map(
          (cell) => `${cell.includes(first)} ${cell.includes(second)}`,
        );

        expect(new Set(combinations), `${first} and ${second}`).toEqual(
          new Set(["true true", "true false", "false true", "false false"]),
        );
      }
    }
  },
);
