/** Decides the variables with which the image's entry point starts the server of a pod. */
import { createHash, randomUUID } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { readIfThere, replaceFile } from "../../host/disk/files.ts";
import { refusal } from "../container/image.ts";
import { isServing, votersAt } from "./peers.ts";
import { FOUNDERS, isFounder, PASSWORD_FILE, POD_USER, type Pod } from "./pod.ts";

/** The ids of the voters that a founder has found when its volume was new. */
const FIRST_VOTERS_FILE = "/data/first-voters";

/** From the Secret that the chart's value `superUser.secret` names. */
const SUPER_PASSWORD_FILE = "/super-user/password";

/** The users from the Secret `logins.secret`, and the copy that the chart's zoo.cfg names. */
const USERS_FILE = "/logins/users";
const USERS_COPY = "/dev/shm/zoetrope-users";

/** No pod has the last two ids, so only all three founders are a quorum. `tidy` removes the two. */
const VOTERS_THAT_NEED_ALL_FOUNDERS = [...FOUNDERS, 253, 254];

const POSSIBLE_VOTERS = [1, 2, 3, 4, 5, 6, 7];

/** @throws StartError if this pod must not run a server */
export async function variablesFor(pod: Pod): Promise<Record<string, string>> {
  if (pod.isStandalone && pod.id > 1) {
    throw refusal(
      "This release has servers=1, so this pod would be a second server with other data behind " +
        `the same Service. Run: kubectl scale statefulset/${pod.set} --replicas=1. For more ` +
        'servers, see "Change the size" in deploy/README.md.',
    );
  }

  // The Secret can change at any time, but the server reads it once. The pod logs in to its server
  // as one of these users, so it must go on seeing the same passwords.
  const users = readIfThere(USERS_FILE);
  if (users !== null) writeFileSync(USERS_COPY, users, { mode: 0o600 });

  const settings = [process.env["ZOO_CFG_EXTRA"] ?? ""];
  const digests = superDigests(pod);
  if (digests.length > 0) settings.push(`DigestAuthenticationProvider.superDigest=${digests}`);

  return {
    ZOO_MY_ID: String(pod.id),
    ZOO_SERVERS: (await serverLines(pod)).join(" "),
    ZOO_CFG_EXTRA: settings.join(" ").trim(),
  };
}

/**
 * The members for zoo.cfg. They must be the same at each start with one volume: a server takes
 * other lines for an operator's edit, which overrules the reconfigs in its data.
 */
async function serverLines(pod: Pod): Promise<string[]> {
  const voterLines = (ids: readonly number[]) => ids.map((id) => pod.lineOf(id, "participant"));

  if (pod.isStandalone) return voterLines([pod.id]);
  if (isFounder(pod.id)) return voterLines(await firstVoters(pod));

  // As observers, new servers cannot elect a leader among themselves, however many they are.
  return [...voterLines(FOUNDERS), pod.lineOf(pod.id, "observer")];
}

/**
 * Two founders that have lost their volumes are a minority of five servers, but a majority of the
 * founders, so they could begin a second ensemble. That is why a founder without data asks for the
 * voters. If nobody answers, it cannot tell a new release from an outage. In a release of five or
 * seven servers, which must survive two lost volumes, it then waits for both other founders.
 */
async function firstVoters(pod: Pod): Promise<readonly number[]> {
  if (!existsSync("/data/version-2/currentEpoch")) {
    const hosts = POSSIBLE_VOTERS.filter((id) => id !== pod.id).map((id) => pod.hostOf(id));
    const answers = await Promise.all(
      hosts.map(async (host) => ((await isServing(host)) ? votersAt(host) : null)),
    );

    const assumed = pod.servers > FOUNDERS.length ? VOTERS_THAT_NEED_ALL_FOUNDERS : null;
    const voters = answers.find((answer) => answer !== null) ?? assumed;
    if (voters !== null) await replaceFile(FIRST_VOTERS_FILE, voters.join(" "));
  }

  return readIfThere(FIRST_VOTERS_FILE)?.split(" ").map(Number) ?? FOUNDERS;
}

/** The super users: the operator's, and one with which this pod changes the members. */
function superDigests(pod: Pod): string[] {
  const digests: string[] = [];

  if (!pod.isStandalone) {
    const password = randomUUID();
    writeFileSync(PASSWORD_FILE, password, { mode: 0o600 });
    digests.push(digestOf(POD_USER, password));
  }

  // A Secret that was made from a file usually ends with a line break.
  const password = readIfThere(SUPER_PASSWORD_FILE)?.replace(/\r?\n$/, "");
  if (password === "") throw refusal("The password in the Secret superUser.secret is empty.");
  if (password !== undefined) digests.push(digestOf("super", password));

  return digests;
}

function digestOf(user: string, password: string): string {
  return `${user}:${createHash("sha1").update(`${user}:${password}`).digest("base64")}`;
}
