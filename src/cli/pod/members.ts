/** Changes the members of the ensemble, as a client of the pod's own server. */
import { readFileSync } from "node:fs";
import { connect } from "../../client/index.ts";
import { jvmFlagsFor } from "../../host/config/jvm-flags.ts";
import { loadConfig } from "../../host/config/load-config.ts";
import { isServing, stateOf } from "./peers.ts";
import { isFounder, PASSWORD_FILE, POD_USER, type Pod } from "./pod.ts";

/** The image's link to the zoo.cfg that is in use. */
const CONFIG_FILE = "/dev/shm/zoetrope.cfg";

const TIMEOUT_MS = 8000;

/** The line of each member, by its id. */
type Members = ReadonlyMap<number, string>;

/** Adds this server as a voter or an observer. It must already follow the leader. */
export async function join(pod: Pod): Promise<void> {
  const line = pod.lineOf(pod.id, pod.id <= pod.servers ? "participant" : "observer");

  // The readiness probe goes on while the pod stops, and must not undo `leave`.
  await reconfigure(async (members) =>
    (await stateOf("127.0.0.1")) === "staying" ? new Map(members).set(pod.id, line) : null,
  );
}

/** Removes the servers that are down, except founders. One that comes back joins again. */
export function tidy(pod: Pod): Promise<void> {
  return keepOnly((id) => isServing(pod.hostOf(id)));
}

/** Like `tidy`, and removes this server too, unless it is a founder. */
export function leave(pod: Pod): Promise<void> {
  return keepOnly(async (id) => id !== pod.id && (await isServing(pod.hostOf(id))));
}

function keepOnly(shouldStay: (id: number) => Promise<boolean>): Promise<void> {
  return reconfigure(async (members) => {
    const stays = await Promise.all(
      [...members.keys()].map((id) => isFounder(id) || shouldStay(id)),
    );

    const remaining = new Map([...members].filter((_, at) => stays[at]));
    return remaining.size < members.size ? remaining : null;
  });
}

/**
 * Replaces the members by those that `decide` returns, unless that is null. Rejects if another pod
 * has changed them in the meantime.
 */
async function reconfigure(decide: (members: Members) => Promise<Members | null>): Promise<void> {
  const zk = connectToOwnServer();
  const deadline = setTimeout(() => void zk.close(), TIMEOUT_MS);

  try {
    await zk.addAuth("digest", `${POD_USER}:${readFileSync(PASSWORD_FILE, "utf8")}`);
    await zk.sync("/");
    const text = String((await zk.getConfig()).data);
    const version = Number.parseInt(/^version=(\w+)$/m.exec(text)![1]!, 16);
    const lines = [...text.matchAll(/^server\.(\d+)=.*$/gm)];

    // The request lists all members, because `joining` takes only lines with a client port.
    const next = await decide(new Map(lines.map(([line, id]) => [Number(id), line])));
    if (next !== null) await zk.reconfig({ members: [...next.values()], fromVersion: version });
  } finally {
    clearTimeout(deadline);
    await zk.close();
  }
}

/** Uses the server's own certificate and its first SASL user, where clients need such. */
function connectToOwnServer() {
  const { config } = loadConfig(CONFIG_FILE, jvmFlagsFor(CONFIG_FILE, []).properties);

  const [user] = config.saslUsers ?? [];
  const login = user === undefined ? {} : { sasl: { username: user[0], password: user[1] } };
  if (config.clientPort !== null) return connect(`127.0.0.1:${config.clientPort}`, login);

  // The connection does not leave the pod, and the certificate is not made for this address.
  const pem = readFileSync("/tls/tls-combined.pem");
  const tls = { cert: pem, key: pem, rejectUnauthorized: false };
  return connect(`127.0.0.1:${config.secureClientPort}`, { ...login, tls });
}
