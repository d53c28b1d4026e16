/** The part `pages` of bin/build.js: writes the live page and the lab. */
import { inCheckout } from "../../harness/checkout.ts";
import { writePages } from "./build.ts";

await writePages(inCheckout("build/web"));
