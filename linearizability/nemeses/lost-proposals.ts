/**
 * The nemesis that makes a leader log txns which nobody else gets, and brings it back while the
 * next leader still has its own first txns in memory. So it is told to truncate its log (TRUNC).
 * After a longer fault, it would get a whole tree instead.
 */
import type { Machine } from "../../harness/processes/testbed.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** The longest wait for a new leader. */
const ELECTION_MS = 1500;
const POLL_MS = 20;

export const lostProposals: Nemesis = {
  name: "lost-proposals",
  about: "the leader logs transactions that reach nobody, is replaced, and must truncate its log",
  kind: "process",
  changesLeader: true,

  // This is the default. With the 20 of the nemesis "snapshots", nearly every join would be a SNAP.
  settings: { commitLogCount: "500" },
  lacks: ({ servers }) => (servers < 3 ? "it needs a quorum without the leader" : null),
  injectFault: (context, holdMs) =>
    context.fault(context.cluster.ids, "leaders lose their last proposals", {
      inject: () => {},
      during: () => context.repeat(holdMs, () => loseProposals(context)),
      heal: () => {},
    }),
};

async function loseProposals(context: NemesisContext): Promise<void> {
  const { random } = context;
  const leader = await context.leader();
  const links = quorumLinksOf(context, leader);

  // Only what the leader sends is held back, so it still gets the writes of all clients.
  const heals = links.map((link) =>
    (link.from === leader.id ? link.forth : link.back).disturb({ hold: true }),
  );
  context.workloadContext.stir(random, 4);
  await context.hold(random.int(100, 250));

  context.point([leader.id], `the last proposals of the leader ${leader.id} are lost`);
  const away = keepAway(context, leader);
  for (const heal of heals) heal();
  await away;

  // The next start must find the truncated log.
  await context.hold(random.int(300, 700));
  if (random.chance(0.5) && leader.healthy && !leader.heldDown) {
    context.point([leader.id], `server ${leader.id} killed and restarted`);
    leader.heldDown = true;
    await leader.kill();
    startAll([leader]);
  }
  await context.cluster.serves(2 * ELECTION_MS).catch(() => {});
}

/**
 * Lets the other servers elect a leader, and commit a few txns. Otherwise the old leader would win
 * again, since its log is the longest. So it comes back with txns that it must drop.
 */
export async function keepAway(context: NemesisContext, leader: Machine): Promise<void> {
  const { cluster, random } = context;
  const links = cluster.network.peerLinks.filter(({ from, to }) => [from, to].includes(leader.id));
  const heals = links.map(({ forth }) => forth.disturb({ refuse: true }));
  for (const link of links) link.reset();

  const isReplaced = () =>
    cluster.servers.some((other) => other !== leader && cluster.role(other) === "leading");
  for (let waitedMs = 0; waitedMs < ELECTION_MS && !isReplaced(); waitedMs += POLL_MS) {
    await context.hold(POLL_MS);
  }
  await context.hold(random.int(0, 200));

  for (const heal of heals) heal();
}

export function quorumLinksOf({ cluster }: NemesisContext, { id }: Machine) {
  return cluster.network.peerLinks.filter(
    ({ from, to, kind }) => kind === "quorum" && (from === id || to === id),
  );
}
