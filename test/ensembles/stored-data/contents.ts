/** What the recording of stored data and its test have in common. */
import { join } from "node:path";
import { inCheckout } from "../../../harness/checkout.ts";
import type { ServerProcess } from "../../../harness/processes/server-process.ts";
import { connect } from "../one-session.ts";

export const STORED_DATA = inCheckout("test/ensembles/stored-data");

/** The number of servers in each kind of installation. Only members have a `dataLogDir`. */
export const SERVERS = { standalone: 1, member: 3 } as const;
export type Kind = keyof typeof SERVERS;

export function settingsOf(kind: Kind, home: string): string[] {
  const logDir = kind === "member" ? [`dataLogDir=${join(home, "logs")}`] : [];

  // The files are small, and the session that owns an ephemeral node outlasts the test.
  const sizes = ["preAllocSize=1", "snapCount=30"];
  return [...logDir, ...sizes, "maxSessionTimeout=600000", "extendedTypesEnabled=true"];
}

/** The znodes below /app, by path, as plain data. */
export async function znodesOf({ address }: ServerProcess): Promise<Record<string, unknown>> {
  await using zk = connect(address);
  await zk.sync("/");

  const znodes: Record<string, unknown> = {};
  const paths = ["/app"];
  for (const path of paths) {
    const { data, stat } = await zk.getData(path);
    const { acl } = await zk.getAcl(path);
    znodes[path] = {
      data: data === null ? null : Buffer.from(data).toString("hex"),
      acl: acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join(" "),
      stat: Object.entries(stat)
        .map(([field, value]) => `${field}=${value}`)
        .sort()
        .join(" "),
    };

    for (const child of (await zk.getChildren(path)).toSorted()) paths.push(`${path}/${child}`);
  }
  return znodes;
}
