/**
 * Notices when a screenshot or the film shows a chart that has changed since. Nobody can compare
 * pixels across machines, so a fingerprint of the charts' words is recorded with each such picture.
 */
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { inCheckout } from "../../harness/checkout.ts";
import type { Picture } from "./pictures.ts";

const RECORD_FILE = inCheckout("scripts/pictures/charts-shown.json");

/** By the name of the picture: the fingerprint at the time when it was taken. */
export function recordedFingerprints(): Readonly<Record<string, string>> {
  return JSON.parse(readFileSync(RECORD_FILE, "utf8"));
}

/** The fingerprint of the words in the committed overviews of the picture's views. */
export function fingerprintOf({ views = [] }: Picture): string {
  const words = views
    .map((view) => readFileSync(inCheckout(`docs/charts/${view}.svg`), "utf8"))
    .flatMap((svg) => [...svg.matchAll(/<tspan[^>]*>([^<]*)/g)].map(([, text]) => text));
  return createHash("sha256").update(words.join("")).digest("hex").slice(0, 12);
}

/** To be called when the picture has been taken. */
export function recordCharts(picture: Picture): void {
  if (picture.views === undefined) return;

  const record = { ...recordedFingerprints(), [picture.name]: fingerprintOf(picture) };
  writeFileSync(RECORD_FILE, `${JSON.stringify(record, null, 2)}\n`);
}
