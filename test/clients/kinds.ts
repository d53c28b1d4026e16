/**
 * The kinds of servers against which the client tests run. The default is Zoetrope.
 * ZOETROPE_ORACLE=1 adds Apache ZooKeeper, to verify the tests themselves, and ZOETROPE_ORACLE=only
 * runs them against Apache alone.
 */
import { apacheClassPath } from "../../harness/processes/installed.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";

const oracle = process.env["ZOETROPE_ORACLE"];
if (oracle && apacheClassPath === null) {
  throw new Error("ZOETROPE_ORACLE needs Apache ZooKeeper, which is not installed.");
}

function selectedKinds(): ServerKind[] {
  if (oracle === undefined || oracle === "") return ["zoetrope"];
  return oracle === "only" ? ["apache"] : ["zoetrope", "apache"];
}

/** Other clients must not notice Keeper's extensions, so some of their tests run with them. */
export const KEEPER_EXTENSIONS = "zoetrope.keeperExtensions=true";

export const KINDS: readonly ServerKind[] = selectedKinds();
