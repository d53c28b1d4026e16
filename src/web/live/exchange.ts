/**
 * Messages between servers, from what each of them tells (src/server/admin/commands/inspection.ts),
 * as arrows of a diagram.
 */
import type { LaneMark, LaneMessage } from "../player/lanes.tsx";

export interface MessagesAnswer {
  readonly server: number;
  readonly monotonic_ms: number;
  readonly messages_written: number;
  readonly messages: readonly (readonly [number, "to" | "from", number, string, number, number])[];
  /** null unless the server leads. */
  readonly last_proposed: number | null;
  readonly last_committed: number;
  readonly learners: readonly {
    readonly id: number;
    readonly kind: "participant" | "observer";
    readonly unacked_txns: number;
    readonly requests: number;
  }[];
}

/** One end of a message. */
export interface Heard {
  readonly self: number;
  readonly peer: number;
  readonly sent: boolean;
  readonly name: string;
  readonly zxid: number;
  readonly count: number;
  /** In ms since 1970, as all times here. */
  readonly atMs: number;
}

export interface Arrow extends LaneMessage {
  readonly zxid: number;
}

/** Lane of a server. */
export function laneOf(server: number): string {
  return `Server ${server}`;
}

/**
 * A message that seems to have taken longer than this is another one; the latest vote is repeated
 * when a connection opens.
 */
const LONGEST_WAY_MS = 10_000;
/** How far the clocks of two servers may differ, since each is read over the network. */
const CLOCK_ERROR_MS = 100;

/** Both ends of a message, as far as the page reads their servers. */
interface Joined {
  readonly start: Heard | null;
  readonly end: Heard | null;
}

/**
 * Joins both ends of each message, and corrects the clocks of the servers, also for the marks. If
 * the page reads only one end, both get the same time.
 */
export function exchangeOf(
  heard: readonly Heard[],
  marks: readonly LaneMark[],
): { readonly arrows: readonly Arrow[]; readonly marks: readonly LaneMark[] } {
  const joined = join(heard);
  const errors = clockErrors(joined);
  const timeOf = ({ self, atMs }: Heard): number => atMs - (errors.get(laneOf(self)) ?? 0);
  const readers = new Set(heard.map(({ self }) => self));
  const arrows = joined.map(({ start, end }) => {
    if (start === null) return arrow(end!, end!.peer, end!.self, timeOf(end!), timeOf(end!));
    const sentMs = timeOf(start);
    const isUnconfirmed = end === null && readers.has(start.peer);
    const drawn = arrow(start, start.self, start.peer, sentMs, end === null ? sentMs : timeOf(end));
    return isUnconfirmed ? { ...drawn, isUnconfirmed } : drawn;
  });
  return {
    arrows: arrows.sort((a, b) => a.sentMs - b.sentMs),
    marks: marks.map((mark) => ({ ...mark, atMs: mark.atMs - (errors.get(mark.lane) ?? 0) })),
  };
}

function join(heard: readonly Heard[]): Joined[] {
  const byTime = [...heard].sort((a, b) => a.atMs - b.atMs);
  const keyOf = ({ self, peer, sent, name, zxid }: Heard): string =>
    `${sent ? self : peer} ${sent ? peer : self} ${name} ${zxid}`;
  const starts = new Map<string, Heard[]>();
  for (const each of byTime) {
    if (!each.sent) continue;
    const same = starts.get(keyOf(each));
    if (same === undefined) {
      starts.set(keyOf(each), [each]);
    } else {
      same.push(each);
    }
  }
  const ends = byTime
    .filter(({ sent }) => !sent)
    .map((end): Joined => {
      const same = starts.get(keyOf(end)) ?? [];
      const at = same.findIndex(
        ({ atMs }) => atMs <= end.atMs + CLOCK_ERROR_MS && atMs > end.atMs - LONGEST_WAY_MS,
      );
      return { start: at === -1 ? null : (same.splice(at, 1)[0] as Heard), end };
    });
  return [...ends, ...[...starts.values()].flat().map((start): Joined => ({ start, end: null }))];
}

/**
 * How far each server's clock is ahead of the first server's, in ms. The fastest messages in both
 * directions take about equally long, so half of the difference that the clocks show is their
 * error.
 */
function clockErrors(joined: readonly Joined[]): ReadonlyMap<string, number> {
  const fastest = new Map<string, number>();
  const servers = new Set<number>();
  for (const { start, end } of joined) {
    if (start === null || end === null) continue;
    servers.add(start.self).add(end.self);
    const way = `${start.self} ${end.self}`;
    fastest.set(way, Math.min(fastest.get(way) ?? Number.POSITIVE_INFINITY, end.atMs - start.atMs));
  }
  const first = Math.min(...servers);
  return new Map(
    [...servers].map((server) => {
      const there = fastest.get(`${first} ${server}`);
      const back = fastest.get(`${server} ${first}`);
      return [laneOf(server), there === undefined || back === undefined ? 0 : (there - back) / 2];
    }),
  );
}

type Said = Pick<Heard, "name" | "zxid" | "count">;

function arrow(
  { name, zxid, count }: Said,
  from: number,
  to: number,
  sentMs: number,
  arrivesMs: number,
): Arrow {
  // Names of packets are in capitals.
  const isVote = /^[a-z]/.test(name);
  return {
    from: laneOf(from),
    to: laneOf(to),
    name: count === 1 ? name : `${name} ×${count.toLocaleString()}`,
    ...(zxid >= 0 && { detail: isVote ? `(0x${zxid.toString(16)})` : `0x${zxid.toString(16)}` }),
    kind: isVote ? "election" : "zab",
    sentMs,
    arrivesMs: Math.max(sentMs, arrivesMs),
    zxid,
  };
}

/**
 * What a leader and its learners told each other about txns between two answers of the leader, one
 * arrow for each type.
 */
export function broadcastBetween(
  before: MessagesAnswer,
  {
    server,
    monotonic_ms: nowMs,
    last_proposed: proposed,
    last_committed: committed,
    learners,
  }: MessagesAnswer,
  wallMs: (atMs: number) => number,
): Arrow[] {
  const {
    last_proposed: proposedBefore,
    last_committed: committedBefore,
    monotonic_ms: beforeMs,
  } = before;
  // Another process, epoch or role.
  if (
    nowMs <= beforeMs ||
    proposed === null ||
    proposedBefore === null ||
    epochOf(proposed) !== epochOf(proposedBefore)
  ) {
    return [];
  }
  return learners.flatMap((learner) => {
    const was = before.learners.find(({ id }) => id === learner.id);
    if (was === undefined) return [];
    const isObserver = learner.kind === "observer";
    const acked = proposed - learner.unacked_txns;
    const types: readonly (readonly [
      name: string,
      isToLeader: boolean,
      count: number,
      zxid: number,
    ])[] = [
      ["REQUEST", true, learner.requests - was.requests, -1],
      ["PROPOSAL", false, isObserver ? 0 : proposed - proposedBefore, proposed],
      ["ACK", true, isObserver ? 0 : acked - (proposedBefore - was.unacked_txns), acked],
      [isObserver ? "INFORM" : "COMMIT", false, committed - committedBefore, committed],
    ];
    return types.flatMap(([name, isToLeader, count, zxid], at) => {
      if (count <= 0) return [];
      const atMs = wallMs(beforeMs + ((at + 0.5) / types.length) * (nowMs - beforeMs));
      const [from, to] = isToLeader ? [learner.id, server] : [server, learner.id];
      return [arrow({ name, zxid, count }, from, to, atMs, atMs)];
    });
  });
}

function epochOf(zxid: number): number {
  return Math.floor(zxid / 2 ** 32);
}

export interface Election {
  readonly epoch: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly messages: readonly Arrow[];
  readonly marks: readonly LaneMark[];
}

/** A pause of this length separates an election from what happened before and after it. */
const PAUSE_MS = 3000;
/**
 * Other packets with earlier zxids belong to the epoch before. By its sender's clock, an answer can
 * precede LEADERINFO.
 */
const BEFORE_LEADERINFO: ReadonlySet<string> = new Set([
  "FOLLOWERINFO",
  "OBSERVERINFO",
  "ACKEPOCH",
]);
/** Limit for an election in which servers voted for a long time. */
const MAX_MESSAGES = 200;

/**
 * The messages by which the present epoch's leader was elected and its learners were synchronized.
 */
export function lastElection(
  arrows: readonly Arrow[],
  marks: readonly LaneMark[],
): Election | null {
  const announcements = arrows.filter(({ name }) => name === "LEADERINFO");
  const epoch = Math.max(...announcements.map(({ zxid }) => epochOf(zxid)));
  const middle = arrows.findIndex(
    ({ name, zxid }) => name === "LEADERINFO" && epochOf(zxid) === epoch,
  );
  if (middle === -1) return null;
  const isPause = (at: number): boolean =>
    (arrows[at + 1]?.sentMs ?? Infinity) - (arrows[at]?.sentMs ?? 0) > PAUSE_MS;
  const isBefore = ({ kind, name, zxid }: Arrow): boolean =>
    kind === "election" || BEFORE_LEADERINFO.has(name) || epochOf(zxid) === epoch;
  let first = middle;
  while (
    first > 0 &&
    !isPause(first - 1) &&
    isBefore(arrows[first - 1] as Arrow) &&
    middle - first < MAX_MESSAGES / 2
  ) {
    first--;
  }
  let last = middle;
  while (!isPause(last) && last - first < MAX_MESSAGES) last++;
  const messages = arrows.slice(first, last + 1);
  const fromMs = messages[0]?.sentMs ?? 0;
  const toMs = Math.max(...messages.map(({ arrivesMs }) => arrivesMs));
  // The leader has served since shortly after the last message.
  const within = marks.filter(
    ({ atMs }) => atMs >= fromMs - CLOCK_ERROR_MS && atMs <= toMs + CLOCK_ERROR_MS,
  );
  return { epoch, fromMs, toMs, messages, marks: within };
}

export interface Rows {
  readonly messages: readonly LaneMessage[];
  readonly marks: readonly LaneMark[];
  readonly ticks: readonly { readonly atMs: number; readonly text: string }[];
  readonly count: number;
}

/**
 * Gives each message and mark a row of its own in the order of time, because most of an election
 * happens within a few ms. Times in the result are row numbers.
 */
export function inRows({ messages, marks, fromMs }: Election): Rows {
  const times = [...messages.map(({ sentMs }) => sentMs), ...marks.map(({ atMs }) => atMs)].sort(
    (a, b) => a - b,
  );
  const taken = new Map<number, number>();
  const rowOf = (atMs: number): number => {
    const row = times.indexOf(atMs) + (taken.get(atMs) ?? 0);
    taken.set(atMs, (taken.get(atMs) ?? 0) + 1);
    return row;
  };
  const texts = new Set<string>();
  const ticks = times.flatMap((atMs, row) => {
    const text = `${Math.round(atMs - fromMs)} ms`;
    if (texts.has(text)) return [];
    texts.add(text);
    return [{ atMs: row, text }];
  });
  return {
    messages: messages.map((message) => {
      const row = rowOf(message.sentMs);
      const before = times.findLastIndex((atMs) => atMs <= message.arrivesMs);
      return { ...message, sentMs: row, arrivesMs: Math.max(row + 0.5, before) };
    }),
    marks: marks.map((mark) => ({ ...mark, atMs: rowOf(mark.atMs) })),
    ticks,
    count: times.length,
  };
}
