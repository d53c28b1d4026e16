/**
 * The kinds of servers with which the client sessions are tested: Zoetrope, and with
 * ZOETROPE_ORACLE=1 also Apache, to verify the tests themselves.
 */
import { apacheClassPath } from "../../linearizability/cluster/installed.ts";
import type { ServerKind } from "../../linearizability/cluster/launch.ts";

const oracle = process.env["ZOETROPE_ORACLE"];
if (oracle && apacheClassPath === null) {
  throw new Error("ZOETROPE_ORACLE needs Apache ZooKeeper, which is not installed.");
}

export const KINDS: readonly ServerKind[] =
  oracle === undefined || oracle === ""
    ? ["zoetrope"]
    : oracle === "only"
      ? ["apache"]
      : ["zoetrope", "apache"];
