/** Service discovery, compatible with Curator's x-discovery for Java: the same nodes and JSON. */
import type { Loop } from "../async-queue.ts";
import { BadArguments } from "../errors.ts";
import { childPath } from "../paths.ts";
import type { ZooKeeper } from "../zookeeper.ts";
import { followMembers, groupMembers, joinGroup, type Members } from "./group.ts";
import type { KeptNode } from "./kept-node.ts";
import { uniqueId } from "./nodes.ts";
import type { FollowOptions, ReadOptions, RecipeOptions } from "./options.ts";

/** One running instance of a service. */
export interface ServiceInstance {
  readonly name: string;
  /** Unique among all instances. */
  readonly id: string;
  readonly address: string;
  readonly port: number | null;
  readonly sslPort: number | null;
  /** Any JSON. Java expects an object with its class name in "@class". */
  readonly payload: unknown;
  /** Ms since 1970. */
  readonly registrationTimeUTC: number;
  readonly serviceType: "DYNAMIC" | "STATIC" | "PERMANENT" | "DYNAMIC_SEQUENTIAL";
  readonly uriSpec: unknown;
}

export type ServiceDescription = Pick<ServiceInstance, "name" | "address"> &
  Partial<ServiceInstance>;

/**
 * Registers an instance, in this and every later session. See `keepNode`.
 * @param basePath the same as in Curator's ServiceDiscoveryBuilder
 */
export async function registerService(
  zk: ZooKeeper,
  basePath: string,
  service: ServiceDescription,
  options: RecipeOptions = {},
): Promise<KeptNode & { readonly instance: ServiceInstance }> {
  if (typeof service.name !== "string") throw new BadArguments(basePath, "A service needs a name");
  const instance: ServiceInstance = {
    port: null,
    sslPort: null,
    payload: null,
    registrationTimeUTC: zk.now(),
    serviceType: "DYNAMIC",
    uriSpec: null,
    ...service,
    id: service.id ?? uniqueId(zk),
  };
  const group = childPath(basePath, instance.name);
  return Object.assign(await joinGroup(zk, group, instance.id, JSON.stringify(instance), options), {
    instance,
  });
}

/**
 * The instances of a service. An instance that has crashed is listed until its session has expired.
 */
export async function findServices(
  zk: ZooKeeper,
  basePath: string,
  name: string,
  options: ReadOptions = {},
): Promise<readonly ServiceInstance[]> {
  return instancesOf(await groupMembers(zk, childPath(basePath, name), options));
}

/** The instances of a service, now and after each change. */
export function followServices(
  zk: ZooKeeper,
  basePath: string,
  name: string,
  options: FollowOptions = {},
): Loop<readonly ServiceInstance[]> {
  return followMembers(zk, childPath(basePath, name), options, instancesOf);
}

/** Leaves out the nodes that are not instances, so that one of them does not hide all others. */
function instancesOf(members: Members): ServiceInstance[] {
  return [...members.values()].flatMap((data) => {
    try {
      const instance = JSON.parse(String(data)) as ServiceInstance;
      return typeof instance.id === "string" && typeof instance.name === "string" ? [instance] : [];
    } catch {
      return [];
    }
  });
}
