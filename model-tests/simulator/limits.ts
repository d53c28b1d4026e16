/**
 * A client with records near and above a low jute.maxbuffer. Those that are acknowledged must survive like all others.
 */
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import type { World } from "./world.ts";

const JUTE_MAX_BUFFER = 2048;
export const LOW_LIMIT = `jute.maxbuffer=${JUTE_MAX_BUFFER}`;
/** Number of ephemeral nodes whose names do not fit into one closeSession. */
const EPHEMERALS = 40;
const LONG_NAME = "a-name-that-is-as-long-as-some-are-".repeat(2);
/** Errors that this client or faults can cause. */
const EXPECTED = ["ConnectionLoss", "SessionExpired", "NodeExists", "InvalidACL", "MarshallingError"];

export interface LimitsOptions {
  readonly world: World;
  readonly opened: (zk: ZooKeeper) => void;
  readonly working: () => boolean;
  /** Called when a node was acknowledged that is never deleted. */
  readonly created: (path: string) => void;
  readonly wrong: (violation: string) => void;
}

export async function writeNearLimits({ world, opened, working, created, wrong }: LimitsOptions): Promise<void> {
  const { clock, random } = world;
  const attempt = async (act: () => Promise<unknown>): Promise<void> => {
    try {
      await act();
    } catch (error) {
      if (!EXPECTED.includes((error as Error).name)) wrong(`near the limits: ${String(error)}`);
    }
  };
  for (let life = 0; working(); life++) {
    const zk = world.client({ timeoutMs: 4000 });
    opened(zk);
    for (const user of ["a", "b", "c", "d"]) await attempt(() => zk.addAuth("digest", `${user}:secret`));
    for (let i = 0; i < 6 && working(); i++) {
      const path = `/limits-${life}-${i}`;
      await attempt(async () => {
        if (i % 2 === 0) await zk.create(path, Buffer.alloc(random.int(JUTE_MAX_BUFFER - 150, JUTE_MAX_BUFFER), "x"));
        else await zk.create(path, null, { acl: growing(random.int(5, 25)) });
        created(path);
      });
      await new Promise<void>((resolve) => clock.after(random.next() * 300, resolve));
    }
    const owned = Array.from({ length: EPHEMERALS }, (_, i) => `/${LONG_NAME}${life}-${i}`);
    await Promise.all(owned.map((path) => attempt(() => zk.create(path, null, { ephemeral: true }))));
    await attempt(() => zk.close());
  }
}

/** Each entry `auth` is stored once for every identity of the client. */
function growing(entries: number) {
  const auth = Array.from({ length: entries }, (_, i) => ({ perms: 31, scheme: "auth", id: String(i) }));
  return [{ perms: 31, scheme: "world", id: "anyone" }, ...auth];
}
