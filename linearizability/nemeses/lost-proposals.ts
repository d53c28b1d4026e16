/**
 * The nemesis that makes a leader log txns which nobody else gets, and then truncate them.
 *
 * A leader sends TRUNC only to a learner that is ahead of it. So the old leader must come back at
 * one moment: after the new leader's discovery, which it would otherwise win, and before the first
 * commit, after which it would get a whole tree.
 */
import type { Heal } from "../../harness/processes/testbed.ts";
import { nthState } from "./chart-states.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** The other servers' links get this delay, so that the new leader can be stopped in time. */
const DELAY_MS = 20;

const SERVING_WITHIN_MS = 3000;

export const lostProposals: Nemesis = {
  name: "lost-proposals",
  about: "the leader logs transactions that reach nobody, is replaced, and must truncate its log",
  kind: "process",
  changesLeader: true,
  lacks: ({ kind, servers }) => {
    if (kind !== "zoetrope") return "it needs the recordings of Zoetrope's servers";
    return servers < 3 ? "it needs a quorum without the leader" : null;
  },
  injectFault: (context, holdMs) =>
    context.fault(context.cluster.ids, "leaders lose their last proposals", {
      inject: () => {},
      during: () => context.repeat(holdMs, () => loseProposals(context)),
      heal: () => {},
    }),
};

async function loseProposals(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  const leader = await context.leader();
  const { peerLinks } = cluster.network;
  const own = peerLinks.filter(({ from, to }) => from === leader.id || to === leader.id);
  const others = peerLinks.filter((link) => link.kind === "quorum" && !own.includes(link));

  // Only what the leader sends is held back, so it still gets the writes of all clients.
  const unheard = own
    .filter(({ kind }) => kind === "quorum")
    .map(({ back }) => back.disturb({ hold: true }));
  context.workloadContext.stir(random, 4);
  await context.hold(random.int(100, 250));

  context.point([leader.id], `the last proposals of the leader ${leader.id} are lost`);
  const delayed = others.map(({ back }) => back.disturb({ delayMs: DELAY_MS }));
  const away = own.map(({ forth }) => forth.disturb({ refuse: true }));
  for (const link of own) link.reset();
  healAll(unheard);

  // The new leader gets no acknowledgement, so it commits nothing until the old one has joined it.
  await nthState(context, /^leading\.synchronization/, 1);
  const held = others.map(({ forth }) => forth.disturb({ hold: true }));
  healAll(away);
  await nthState(context, /^leading\.broadcast/, 1);
  healAll([...held, ...delayed]);

  // The next start must find the truncated log.
  await context.hold(random.int(0, 300));
  if (random.chance(0.5) && leader.healthy && !leader.heldDown) {
    context.point([leader.id], `server ${leader.id} killed and restarted`);
    leader.heldDown = true;
    await leader.kill();
    startAll([leader]);
  }
  await cluster.serves(SERVING_WITHIN_MS).catch(() => {});
}

function healAll(heals: readonly Heal[]): void {
  for (const heal of heals) heal();
}
