/**
 * The nemesis whose faults are triggered by a chart state, and not by the clock. Discovery and
 * synchronization take only milliseconds, so a fault at a random time hardly ever meets them. It
 * needs real servers that are recorded; the simulator aims its faults at states by itself.
 */
import type { Heal, Machine } from "../../harness/processes/testbed.ts";
import type { Nemesis, NemesisContext } from "./nemesis.ts";
import { startAll } from "./processes.ts";

/** The states of the peer chart in which a role is being established. */
const BEFORE_BROADCAST = /^(leading|following)\.(discovery|synchronization)\b/;

/** The links between the servers get this delay, so that the states last long enough to be hit. */
const DELAY_MS = 5;

/** A round ends after this time if too few states have been entered. */
const ROUND_MS = 1500;
const POLL_MS = 20;

/** About so many of these states are entered when one learner joins a leader. */
const STATES_OF_A_LEARNER = 8;

export const inChartState: Nemesis = {
  name: "in-synchronization",
  about:
    "servers must join a leader again, and one is killed or cut off when its chart enters " +
    "a state of discovery or synchronization",
  kind: "process",

  // This is the default. With the 20 of the nemesis "snapshots", nearly every join would be a SNAP.
  settings: { commitLogCount: "500" },
  lacks: ({ kind }) =>
    kind === "zoetrope" ? null : "it needs the recordings of Zoetrope's servers",
  injectFault: (context, holdMs) => {
    const { cluster } = context;
    let heals: Heal[] = [];

    return context.fault(cluster.ids, "faults during discovery and synchronization", {
      inject: () => {
        const wires = cluster.network.peerLinks.flatMap(({ forth, back }) => [forth, back]);
        heals = wires.map((wire) => wire.disturb({ delayMs: DELAY_MS }));
      },
      during: () => context.repeat(holdMs, () => interruptOneJoin(context)),
      heal: () => {
        for (const heal of heals) heal();
      },
    });
  },
};

/** Makes one learner or all of them join a leader again, and strikes at a drawn step of that. */
async function interruptOneJoin(context: NemesisContext): Promise<void> {
  const { random } = context;
  const leader = await context.leader();
  const cutOff = random.chance(0.6) ? leader : context.other(leader);
  const staysAway = cutOff === leader && random.chance(0.6);
  const joining = cutOff === leader && !staysAway ? 3 : 1;

  // A server that hears nothing for a moment lags behind the others, or has txns that they lack.
  const links = linksOf(context, cutOff);
  const wires = links.flatMap(({ forth, back }) => [forth, back]);
  const heals = wires.map((wire) => wire.disturb({ hold: true }));
  await context.hold(random.int(0, 80));

  context.point([cutOff.id], `the quorum connections of server ${cutOff.id} are reset`);
  if (staysAway) await keepAway(context, cutOff);

  const entering = nthState(
    context,
    BEFORE_BROADCAST,
    random.int(1, joining * STATES_OF_A_LEARNER),
  );
  for (const link of links) link.reset();
  for (const heal of heals) heal();

  const entered = await entering;
  if (entered !== null) await strike(context, entered.server, entered.state);

  // The ensemble commits some writes before the next round.
  await context.cluster.leader(ROUND_MS).catch(() => {});
  await context.hold(random.int(100, 300));
}

/**
 * Lets the other servers elect a leader, and commit a few txns. Otherwise the old leader would win
 * again, since its log is the longest. So it comes back with txns that it must drop, and gets a
 * whole tree.
 */
async function keepAway(context: NemesisContext, leader: Machine): Promise<void> {
  const { cluster, random } = context;
  const links = cluster.network.peerLinks.filter(({ from, to }) => [from, to].includes(leader.id));
  const heals = links.map(({ forth }) => forth.disturb({ refuse: true }));
  for (const link of links) link.reset();

  const isReplaced = () =>
    cluster.servers.some((other) => other !== leader && cluster.role(other) === "leading");
  for (let waitedMs = 0; waitedMs < ROUND_MS && !isReplaced(); waitedMs += POLL_MS) {
    await context.hold(POLL_MS);
  }
  await context.hold(random.int(0, 200));

  for (const heal of heals) heal();
}

/**
 * Waits until the servers have entered so many of these states; null if that takes too long.
 */
export async function nthState(
  context: NemesisContext,
  states: RegExp,
  count: number,
): Promise<{ server: Machine; state: string } | null> {
  let left = count;
  let end = (): void => {};
  const entered = new Promise<{ server: Machine; state: string }>((resolve) => {
    end = context.cluster.watchStates!((server, state) => {
      if (states.test(state) && --left === 0) resolve({ server, state });
    });
  });

  const timedOut = context.hold(ROUND_MS).then(() => null);
  return Promise.race([entered, timedOut]).finally(() => end());
}

/** Kills or cuts off the server that has entered the state, or another one. */
async function strike(context: NemesisContext, server: Machine, state: string): Promise<void> {
  const { random } = context;
  const victim = random.chance(0.6) ? server : context.other(server);
  const when = `when server ${server.id} entered ${state}`;

  if (random.chance(0.5) || !victim.healthy || victim.heldDown) {
    context.point([victim.id], `the quorum connections of server ${victim.id} reset ${when}`);
    for (const link of linksOf(context, victim)) link.reset();
    return;
  }

  context.point([victim.id], `server ${victim.id} killed and restarted ${when}`);
  victim.heldDown = true;
  await victim.kill();
  startAll([victim]);
}

function linksOf({ cluster }: NemesisContext, { id }: Machine) {
  return cluster.network.peerLinks.filter(
    ({ from, to, kind }) => kind === "quorum" && (from === id || to === id),
  );
}
