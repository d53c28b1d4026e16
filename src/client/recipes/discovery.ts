/**
 * Service discovery, compatible with Curator's x-discovery for Java. Each running instance of a
 * service keeps an ephemeral node `basePath/name/id`, whose data describes it in JSON. So a service
 * is a group (group.ts) whose members are its instances.
 */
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
  /** The name of the service. */
  readonly name: string;
  /** Unique among all instances. The default is a random UUID. */
  readonly id: string;
  /** The host name or address at which the instance can be reached. */
  readonly address: string;
  /** Its port for plain connections, if it has one. */
  readonly port: number | null;
  /** Its port for TLS, if it has one. */
  readonly sslPort: number | null;
  /** Any JSON. Java expects an object with its class name in "@class". */
  readonly payload: unknown;
  /** When it was registered, in ms since 1970. */
  readonly registrationTimeUTC: number;
  /** Curator's kind of registration. `registerService` always creates an ephemeral node. */
  readonly serviceType: "DYNAMIC" | "STATIC" | "PERMANENT" | "DYNAMIC_SEQUENTIAL";
  /** Curator's template for the instance's URI, which this client only passes on. */
  readonly uriSpec: unknown;
}

/** What `registerService` needs: a name and an address. The other fields have defaults. */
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
  if (typeof service.name !== "string")
    throw new BadArguments(
      basePath,
      "A service needs a name: give it as a string in the field name",
    );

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
  const node = await joinGroup(zk, group, instance.id, JSON.stringify(instance), options);
  return Object.assign(node, { instance });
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

/**
 * Parses the members' data. Nodes that are not instances are left out, so that one bad node does
 * not hide all others.
 */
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
