/**
 * The kinds of servers with which the client sessions are tested: Zoetrope, and with ZOETROPE_ORACLE=1 also Apache, to
 * verify the tests themselves.
 */
import { apacheClassPath } from "../../linearizability/cluster/installed.ts";
import type { ServerKind } from "../../linearizability/cluster/launch.ts";

const oracle = process.env["ZOETROPE_ORACLE"];

export const KINDS: readonly ServerKind[] =
  oracle === undefined || oracle === "" || apacheClassPath === null
    ? ["zoetrope"]
    : oracle === "only"
      ? ["apache"]
      : ["zoetrope", "apache"];
