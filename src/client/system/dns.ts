/** Finds servers through DNS SRV records. */
import { resolveSrv } from "node:dns/promises";

/**
 * Builds a connect string from the SRV records of a name.
 *
 * ```ts
 * const zk = connect(await serversFromDns("_zookeeper._tcp.example.com"));
 * ```
 * @param chroot such as "/app"
 * @returns a connect string, with the servers of the lowest priority number first
 * @throws the resolver's error if there is no such record
 */
export async function serversFromDns(name: string, chroot = ""): Promise<string> {
  const records = await resolveSrv(name);
  records.sort((a, b) => a.priority - b.priority || b.weight - a.weight);
  return records.map(({ name: host, port }) => `${host}:${port}`).join(",") + chroot;
}
