/**
 * Stops the server of a pod, but only when the others have a quorum without it.
 *
 * Kubernetes deletes a pod for an update or a smaller scale even if another one is not ready, and a
 * disruption budget applies to neither. But it lets the pod run on during its grace period.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { reason } from "../../host/start-error.ts";
import { leave } from "./members.ts";
import { type PeerState, STOP_PORT, stateOf, votersAt } from "./peers.ts";
import { isFounder, type Pod } from "./pod.ts";

/** If no other server stays for this long, they are all being stopped. An election is shorter. */
const DESERTED_MS = 15_000;

/** How often a server tries to remove itself, before it stops as a member. */
const LEAVE_ATTEMPTS = 10;

/** A server needs a few seconds to hand over its clients. One that takes this long hangs. */
const KILL_AFTER_MS = 30_000;

const say = (sentence: string): void => void process.stderr.write(`${sentence}\n`);

/**
 * Whether the ensemble has a quorum without this server.
 * @param others the states of the other voters, by their ids
 * @param remainsVoter whether this server still counts as a voter when it has stopped
 */
export function canSpare(
  others: ReadonlyMap<number, PeerState>,
  { remainsVoter }: { readonly remainsVoter: boolean },
): boolean {
  // A waiting server counts, because it looks at this one before it goes.
  const present = [...others.values()].filter((state) => ["staying", "waiting"].includes(state));
  const voters = others.size + (remainsVoter ? 1 : 0);
  return present.length > voters / 2;
}

/** Resolves when the server with this process id has ended, or has been killed. */
export async function stop(pod: Pod, pid: number): Promise<void> {
  const announcement = new Announcement();
  await announcement.publish();
  if (!pod.isStandalone) await awaitTurn(pod, pid, announcement);

  signal(pid, "SIGTERM");
  const deadline = performance.now() + KILL_AFTER_MS;
  while (signal(pid, 0) && performance.now() < deadline) await sleep(100);

  if (signal(pid, "SIGKILL")) say("The server has not ended after SIGTERM, so it is killed.");
}

/** Tells the other pods what this one is about to do. */
class Announcement {
  state: "waiting" | "leaving" = "leaving";

  async publish(): Promise<void> {
    const server = createServer((_, response) => response.end(this.state));
    await once(server.listen(STOP_PORT).unref(), "listening");
  }
}

/** Returns when this server may stop, or has ended by itself. */
async function awaitTurn(pod: Pod, pid: number, announcement: Announcement): Promise<void> {
  let lastCompanyMs = performance.now();
  let hasLeft = false;
  let failures = 0;
  let lastSentence = "";

  while (signal(pid, 0)) {
    // Each pod announces first and looks afterwards. So of two pods that decide at the same time,
    // at least one sees that it cannot count on the other.
    announcement.state = "leaving";
    const { voters, others } = await survey(pod);

    const mayGoAsMember = canSpare(others, { remainsVoter: voters.includes(pod.id) });
    const mayGoAfterLeaving = canSpare(withoutAbsentees(others), {
      remainsVoter: isFounder(pod.id),
    });

    const hasMembersToRemove = !isFounder(pod.id) || withoutAbsentees(others).size < others.size;
    const isTidy = !hasMembersToRemove || hasLeft || failures >= LEAVE_ATTEMPTS;
    if (mayGoAsMember && isTidy) return;

    // A reconfig can take seconds, so the decision to go is left to the next survey.
    if (mayGoAfterLeaving) {
      hasLeft = await tryToLeave(pod);
      if (!hasLeft) failures++;
    }

    // A server that does not serve is of no use to the quorum, and its new pod may be the cure.
    const isUseful = (await stateOf("127.0.0.1")) !== "down";
    const isDeserted = ![...others.values()].includes("staying");
    if (isUseful && !isDeserted) lastCompanyMs = performance.now();
    if (performance.now() - lastCompanyMs > DESERTED_MS) {
      say(
        isUseful
          ? "This pod stops now, because all other pods are down or were told to stop too."
          : "This pod stops now, because its server is in no quorum anyway.",
      );
      return;
    }

    const sentence = whyWaiting(pod, others);
    if (isUseful && !mayGoAfterLeaving && sentence !== lastSentence) {
      say(sentence);
      lastSentence = sentence;
    }

    // The pause is random, so that one of several waiting pods gets its turn.
    announcement.state = "waiting";
    await sleep(500 + Math.random() * 2000);
  }
}

async function tryToLeave(pod: Pod): Promise<boolean> {
  try {
    await leave(pod);
    return true;
  } catch (error) {
    say(`The members could not be changed: ${reason(error)}`);
    return false;
  }
}

/** The voters as this pod's server knows them (none if it hangs), and the others' states. */
async function survey(pod: Pod) {
  const voters = (await votersAt("127.0.0.1")) ?? [];
  const states = voters
    .filter((id) => id !== pod.id)
    .map(async (id) => [id, await stateOf(pod.hostOf(id))] as const);

  return { voters, others: new Map(await Promise.all(states)) };
}

/** The other voters as they will be after `leave`. */
function withoutAbsentees(others: ReadonlyMap<number, PeerState>): Map<number, PeerState> {
  return new Map([...others].filter(([id, state]) => isFounder(id) || state !== "down"));
}

function whyWaiting(pod: Pod, others: ReadonlyMap<number, PeerState>): string {
  const missing = [...others].filter(([, state]) => state !== "staying");
  const names = missing.map(([id]) => pod.nameOf(id)).join(", ");

  return (
    `This pod was told to stop, but the quorum needs it. It waits for these pods, which ` +
    `are down or stopping too: ${names}. Repair them, or scale the StatefulSet up again.`
  );
}

/** Returns whether the process exists. The signal 0 only asks that. */
function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}
