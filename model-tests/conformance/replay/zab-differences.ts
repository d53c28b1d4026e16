/** Lists the differences between real servers and the Zab model after a step of zab-replay.ts. */
import { type History, lastZxid, type ServerView } from "../../../spec/invariants/zab-view.ts";
import { formatZxid, type Zxid } from "../../../spec/vocabulary.ts";
import type { ChannelPicture, Model } from "../../checker/model.ts";
import type { TraceStep } from "../../checker/trace.ts";
import { voteText } from "../../models/election/election-model.ts";
import type { ZabState } from "../../models/zab/abstract.ts";
import type { RealBallots } from "./real-ballots.ts";
import type { RealLink } from "./real-link.ts";
import type { Extent, RealMember } from "./real-member.ts";

export interface RealServers {
  readonly members: readonly RealMember[];
  readonly links: readonly RealLink[];
  /** Session → number of the write that opened it, by which the model identifies it. */
  readonly values: ReadonlyMap<bigint, number>;
}

/**
 * One sentence for each difference; none if the servers agree with the model.
 *
 * @param ballots the votes in transit, if the servers elect by themselves
 */
export function differences<State>(
  model: Model<State>,
  step: TraceStep,
  { members, links, values }: RealServers,
  ballots: RealBallots | null,
): string[] {
  const state = model.decode(step.words, undefined);
  const facts = model.storyboard.facts(state);
  const views = (state as ZabState).view.servers;

  return [
    ...members.flatMap((member, index) =>
      serverDifferences(member, views[index] as ServerView, facts, values),
    ),
    ...packetDifferences(channelsOf(model, state), links),
    ...(ballots === null ? [] : voteDifferences(model, state, members, ballots)),
  ];
}

/** Compares one server's state, epochs, tree, committedLog and disk with the model's. */
function serverDifferences(
  member: RealMember,
  { tree, durable, committedLog }: ServerView,
  facts: ReadonlyMap<string, string>,
  values: RealServers["values"],
): string[] {
  const name = `s${member.id}`;
  const found: string[] = [];
  const compare = (what: string, real: string): void => {
    const modelled = facts.get(what);
    if (modelled !== real) found.push(`${what} is ${real}, not ${modelled}`);
  };
  const compareExtent = (what: string, real: Extent | null, modelled: History | null): void => {
    if (modelled === null) return;
    const ours = textOf(real);
    const theirs = textOf({ last: lastOf(modelled, real), txns: modelled.length });
    if (ours !== theirs) found.push(`${name}'s ${what} is ${ours}, not ${theirs}`);
  };

  compare(name, member.exited ? "failed" : member.path);
  compare(`${name}.accepted`, String(member.epochOnDisk("accepted")));
  compare(`${name}.epoch`, String(member.epochOnDisk("current")));
  compareExtent("tree", member.tree, tree);

  // Each write of the replay opens a session, so the sessions show which writes were applied.
  if (tree !== null) {
    const numbers = [...values.values()];
    const applied = [...member.sessions].map((session) => values.get(session) ?? 0).sort();
    const modelled = tree.map(([, value]) => value).filter((value) => numbers.includes(value));
    if (`${applied}` !== `${modelled.sort()}`) {
      found.push(`${name} has applied writes [${applied}], not [${modelled}]`);
    }
  }

  const sent = member.committedLog.map(formatZxid).join(" ");
  const sendable = committedLog.map(([zxid]) => formatZxid(zxid)).join(" ");
  if (sent !== sendable) found.push(`${name} can send [${sent}], not [${sendable}]`);

  compareExtent("disk", member.durable, durable);
  return found;
}

/** Compares the types of the packets in transit between each two servers. */
function packetDifferences(
  channels: readonly ChannelPicture[],
  links: readonly RealLink[],
): string[] {
  const found: string[] = [];
  for (const { from, to, packets } of channels) {
    const names = links.flatMap((link) => {
      const direction = link.directionOf(from, to);
      return direction === null ? [] : link[direction].inTransit;
    });
    const real = names.map(({ name }) => name).join(" ");
    const modelled = packets
      .map((text) => (text.startsWith("tree") ? "SNAPSHOT" : text.replace(/\(.*$/, "")))
      .join(" ");
    if (real !== modelled) {
      found.push(`s${from + 1}→s${to + 1} carries [${real}], not [${modelled}]`);
    }
  }
  return found;
}

/** For servers that take part in elections: their votes, and the messages in transit to them. */
function voteDifferences<State>(
  model: Model<State>,
  state: State,
  members: readonly RealMember[],
  ballots: RealBallots,
): string[] {
  const found: string[] = [];
  const facts = model.storyboard.facts(state);
  const sent = model.storyboard.channels(state).filter(({ packets }) => packets.some(isBallot));

  for (const [to, member] of members.entries()) {
    const { phase, round, vote } = member.ballot;
    const real = ballots.isRunning(to) ? `${phase}, round ${round}, for ${voteText(vote)}` : "down";
    const modelled = facts.get(`s${to + 1}.vote`);
    if (real !== modelled) found.push(`s${to + 1}'s vote: ${real}, not ${modelled}`);

    for (const from of ballots.isRunning(to) ? members.keys() : []) {
      const [ballot = null] =
        sent.find((channel) => channel.from === from && channel.to === to)?.packets ?? [];
      const own = ballots.inTransit(from, to);
      if (own !== ballot) {
        found.push(`s${from + 1}→s${to + 1} says ${own ?? "nothing"}, not ${ballot ?? "nothing"}`);
      }
    }
  }
  return found;
}

const isBallot = (packet: string): boolean =>
  /^(LOOKING|FOLLOWING|LEADING|OBSERVING) /.test(packet);

/** An empty history ends at zero, or at NO_ZXID if the disk was emptied. */
const lastOf = (history: History, real: Extent | null): Zxid =>
  history.length === 0 ? (Math.min(real?.last ?? 0, 0) as Zxid) : lastZxid(history);

const textOf = (extent: Extent | null): string =>
  extent === null ? "of no use" : `${extent.txns} txns up to ${formatZxid(extent.last)}`;

/**
 * The model's packets in transit from each server to each other, without votes. Each of two servers
 * may follow the other in turn, so their packets are listed together whatever their roles.
 */
export function channelsOf<State>(model: Model<State>, state: State): ChannelPicture[] {
  const pairs = new Map<string, ChannelPicture>();
  for (const { from, to, packets } of model.storyboard.channels(state)) {
    const known = pairs.get(`${from} ${to}`)?.packets ?? [];
    pairs.set(`${from} ${to}`, {
      from,
      to,
      packets: [...known, ...packets.filter((packet) => !isBallot(packet))],
    });
  }
  return [...pairs.values()];
}
