import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { FULL_VERSION, PRODUCT_VERSION } from "./version.ts";

test("the version reported to clients is that of the package", () => {
  const { version } = JSON.parse(readFileSync(inCheckout("package.json"), "utf8")) as {
    version: string;
  };
  expect(PRODUCT_VERSION).toBe(version);
});

test("its first three numbers are a ZooKeeper release, which clients parse", () => {
  expect(FULL_VERSION).toMatch(/^3\.8\.0-/);
});
