/** The part `pages` of bin/build.js: writes the live page and the lab. */
import { inCheckout } from "../../harness/checkout.ts";
import "../../harness/pages/jsx.ts";

const { writePages } = await import("./build.ts");
await writePages(inCheckout("build/web"));
