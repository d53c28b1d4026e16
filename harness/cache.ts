/** Locates the files that are kept between runs, outside of the checkout. */
import { homedir } from "node:os";
import { join } from "node:path";

/** Where the scripts in .ci put their downloads, and fault runs the builds of their servers. */
export const CACHE = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "zoetrope");
