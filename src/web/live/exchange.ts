/**
 * Turns what running servers report about their messages into the arrows of the live page's
 * sequence diagram.
 *
 * A server records the messages of elections and synchronizations that it sends and receives, by
 * its own clock (src/server/admin/commands/inspection.ts). This file matches the sender's record
 * with the receiver's, and corrects the clocks. Messages about txns are too many to record, so
 * their arrows are derived from the leader's counters.
 */
import type { LaneMark, LaneMessage } from "../player/lanes.tsx";

/** A server's answer to the admin command `messages`. Times are those of its monotonic clock. */
export interface MessagesAnswer {
  readonly server: number;
  readonly monotonic_ms: number;
  /** How many messages the server has recorded since its start. */
  readonly messages_written: number;
  readonly messages: readonly (readonly [
    atMs: number,
    direction: "to" | "from",
    peer: number,
    name: string,
    zxid: number,
    count: number,
  ])[];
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

/** One end of a message: the server `self` has sent it to `peer`, or received it from `peer`. */
export interface MessageRecord {
  readonly self: number;
  readonly peer: number;
  readonly sent: boolean;
  /** The name of a packet, such as "LEADERINFO", or a vote, such as "votes for 3". */
  readonly name: string;
  /** Negative if the message has none. */
  readonly zxid: number;
  /** How many messages of this kind the record stands for. */
  readonly count: number;
  /** In ms since 1970, like all other times in this file. */
  readonly atMs: number;
}

/** A message in the diagram. */
export interface Arrow extends LaneMessage {
  readonly zxid: number;
}

/** The name of a server's lane in the diagram. */
export function laneOf(server: number): string {
  return `Server ${server}`;
}

/**
 * Two records that are further apart than this belong to different messages. Equal messages do
 * occur: the latest vote is repeated when a connection opens.
 */
const MAX_TRANSIT_MS = 10_000;

/** How far the clocks of two servers may differ, since each is read over the network. */
const CLOCK_ERROR_MS = 100;

/** The records of a message's sender and receiver. At most one of them is missing. */
interface RecordPair {
  readonly start: MessageRecord | null;
  readonly end: MessageRecord | null;
}

/**
 * Makes an arrow of each message, and corrects the clocks of the servers, also for the marks. If
 * the page knows only one end of a message, both ends get the same time.
 */
export function exchangeOf(
  records: readonly MessageRecord[],
  marks: readonly LaneMark[],
): { readonly arrows: readonly Arrow[]; readonly marks: readonly LaneMark[] } {
  const pairs = pairRecords(records);
  const offsets = clockOffsets(pairs);
  const timeOf = ({ self, atMs }: MessageRecord): number => atMs - (offsets.get(laneOf(self)) ?? 0);
  const reportingServers = new Set(records.map(({ self }) => self));

  const arrows = pairs.map(({ start, end }) => {
    if (start === null) return arrow(end!, end!.peer, end!.self, timeOf(end!), timeOf(end!));

    const drawn = arrow(start, start.self, start.peer, timeOf(start), timeOf(end ?? start));
    const isUnconfirmed = end === null && reportingServers.has(start.peer);
    return isUnconfirmed ? { ...drawn, isUnconfirmed } : drawn;
  });

  return {
    arrows: arrows.sort((a, b) => a.sentMs - b.sentMs),
    marks: marks.map((mark) => ({ ...mark, atMs: mark.atMs - (offsets.get(mark.lane) ?? 0) })),
  };
}

/** Matches each received message with the earliest equal one that was sent at a plausible time. */
function pairRecords(records: readonly MessageRecord[]): RecordPair[] {
  const byTime = [...records].sort((a, b) => a.atMs - b.atMs);
  const keyOf = ({ self, peer, sent, name, zxid }: MessageRecord): string =>
    `${sent ? self : peer} ${sent ? peer : self} ${name} ${zxid}`;

  const unmatched = new Map<string, MessageRecord[]>();
  for (const start of byTime.filter(({ sent }) => sent)) {
    const equalStarts = unmatched.get(keyOf(start)) ?? [];
    equalStarts.push(start);
    unmatched.set(keyOf(start), equalStarts);
  }

  const pairs: RecordPair[] = [];
  for (const end of byTime.filter(({ sent }) => !sent)) {
    const equalStarts = unmatched.get(keyOf(end)) ?? [];
    const index = equalStarts.findIndex(
      ({ atMs }) => atMs <= end.atMs + CLOCK_ERROR_MS && atMs > end.atMs - MAX_TRANSIT_MS,
    );
    const [start = null] = index === -1 ? [] : equalStarts.splice(index, 1);
    pairs.push({ start, end });
  }

  for (const start of [...unmatched.values()].flat()) pairs.push({ start, end: null });
  return pairs;
}

/**
 * How far each server's clock is ahead of the first server's, in ms, by lane. The fastest messages
 * in both directions take about equally long, so half of the difference that the clocks show is
 * their offset, as in NTP.
 */
function clockOffsets(pairs: readonly RecordPair[]): ReadonlyMap<string, number> {
  const fastestMs = new Map<string, number>();
  const servers = new Set<number>();
  for (const { start, end } of pairs) {
    if (start === null || end === null) continue;

    servers.add(start.self).add(end.self);
    const route = `${start.self} ${end.self}`;
    const knownMs = fastestMs.get(route) ?? Number.POSITIVE_INFINITY;
    fastestMs.set(route, Math.min(knownMs, end.atMs - start.atMs));
  }

  const first = Math.min(...servers);
  return new Map(
    [...servers].map((server) => {
      const there = fastestMs.get(`${first} ${server}`);
      const back = fastestMs.get(`${server} ${first}`);
      return [laneOf(server), there === undefined || back === undefined ? 0 : (there - back) / 2];
    }),
  );
}

function arrow(
  { name, zxid, count }: Pick<MessageRecord, "name" | "zxid" | "count">,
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
    name: count === 1 ? name : `${name} ×${count.toLocaleString("en")}`,
    ...(zxid >= 0 && { detail: isVote ? `(0x${zxid.toString(16)})` : `0x${zxid.toString(16)}` }),
    kind: isVote ? "election" : "zab",
    sentMs,
    arrivesMs: Math.max(sentMs, arrivesMs),
    zxid,
  };
}

/**
 * The messages about txns that a leader and its learners exchanged between two answers of the
 * leader, as one arrow for each learner and type. `wallMs` converts the leader's times.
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

  // The counters of another process, epoch or role cannot be compared.
  if (
    nowMs <= beforeMs ||
    proposed === null ||
    proposedBefore === null ||
    epochOf(proposed) !== epochOf(proposedBefore)
  ) {
    return [];
  }

  // Until its first commit, a leader's last committed txn is of an earlier epoch. The counter of
  // its own epoch begins at 0.
  const epochStart = epochOf(proposed) * COUNTER_SPAN;
  const commits = committed - Math.max(committedBefore, epochStart);

  return learners.flatMap((learner) => {
    const learnerBefore = before.learners.find(({ id }) => id === learner.id);
    if (learnerBefore === undefined) return [];

    const isObserver = learner.kind === "observer";
    const requests = learner.requests - learnerBefore.requests;
    const proposals = isObserver ? 0 : proposed - proposedBefore;
    const acked = proposed - learner.unacked_txns;
    const acks = isObserver ? 0 : acked - (proposedBefore - learnerBefore.unacked_txns);

    const toLeader = { from: learner.id, to: server };
    const toLearner = { from: server, to: learner.id };
    const types = [
      { ...toLeader, name: "REQUEST", count: requests, zxid: -1 },
      { ...toLearner, name: "PROPOSAL", count: proposals, zxid: proposed },
      { ...toLeader, name: "ACK", count: acks, zxid: acked },
      { ...toLearner, name: isObserver ? "INFORM" : "COMMIT", count: commits, zxid: committed },
    ];

    // The real times are unknown, so the arrows are spread evenly, in the order of the protocol.
    return types.flatMap((type, index) => {
      if (type.count <= 0) return [];

      const atMs = wallMs(beforeMs + ((index + 0.5) / types.length) * (nowMs - beforeMs));
      return [arrow(type, type.from, type.to, atMs, atMs)];
    });
  });
}

/** A zxid is its epoch times this, plus its counter. */
const COUNTER_SPAN = 2 ** 32;

function epochOf(zxid: number): number {
  return Math.floor(zxid / COUNTER_SPAN);
}

/** The part of the diagram from the first vote to the end of the synchronization. */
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
 * The packets that can precede LEADERINFO in the same election; others with earlier zxids belong to
 * the epoch before. ACKEPOCH answers LEADERINFO, but by its sender's clock it can come first.
 */
const BEFORE_LEADERINFO: ReadonlySet<string> = new Set([
  "FOLLOWERINFO",
  "OBSERVERINFO",
  "ACKEPOCH",
]);

/** Limits the height of a diagram, for example if servers have voted for a long time. */
const MAX_MESSAGES = 200;

/**
 * The messages by which the current epoch's leader was elected and its learners were synchronized;
 * null if they are no longer known.
 */
export function lastElection(
  arrows: readonly Arrow[],
  marks: readonly LaneMark[],
): Election | null {
  // The leader's announcement of the newest epoch is in the middle of what is wanted.
  const announcements = arrows.filter(({ name }) => name === "LEADERINFO");
  const epoch = Math.max(...announcements.map(({ zxid }) => epochOf(zxid)));
  const middle = arrows.findIndex(
    ({ name, zxid }) => name === "LEADERINFO" && epochOf(zxid) === epoch,
  );
  if (middle === -1) return null;

  const isPauseAfter = (index: number): boolean =>
    (arrows[index + 1]?.sentMs ?? Infinity) - (arrows[index]?.sentMs ?? 0) > PAUSE_MS;
  const canPrecede = ({ kind, name, zxid }: Arrow): boolean =>
    kind === "election" || BEFORE_LEADERINFO.has(name) || epochOf(zxid) === epoch;

  // Extend the range in both directions, up to a pause.
  let first = middle;
  while (
    first > 0 &&
    !isPauseAfter(first - 1) &&
    canPrecede(arrows[first - 1] as Arrow) &&
    middle - first < MAX_MESSAGES / 2
  ) {
    first--;
  }
  let last = middle;
  while (!isPauseAfter(last) && last - first < MAX_MESSAGES) last++;

  const messages = arrows.slice(first, last + 1);
  const fromMs = messages[0]?.sentMs ?? 0;
  const toMs = Math.max(...messages.map(({ arrivesMs }) => arrivesMs));

  // The margin also takes in the leader's beginning to serve, shortly after the last message.
  const marksWithin = marks.filter(
    ({ atMs }) => atMs >= fromMs - CLOCK_ERROR_MS && atMs <= toMs + CLOCK_ERROR_MS,
  );
  return { epoch, fromMs, toMs, messages, marks: marksWithin };
}

/** A diagram whose "times" are the numbers of `count` rows. The ticks name the real times. */
export interface Rows {
  readonly messages: readonly LaneMessage[];
  readonly marks: readonly LaneMark[];
  readonly ticks: readonly { readonly atMs: number; readonly text: string }[];
  readonly count: number;
}

/**
 * Gives each sending, arrival and mark a row of its own in the order of time, because most of an
 * election happens within a few ms. Times in the result are row numbers.
 */
export function inRows({ messages, marks, fromMs }: Election): Rows {
  // All that a server does in one step has the same time: it receives a message, enters a state,
  // and then sends. But if a message seems to take no time, it arrives after it was sent.
  const events = [
    ...messages.map((of) => ({ of, what: "sent", atMs: of.sentMs, order: 2 })),
    ...marks.map((of) => ({ of, what: "mark", atMs: of.atMs, order: 1 })),
    ...messages.map((of) => {
      const order = of.arrivesMs > of.sentMs ? 0 : 3;
      return { of, what: "arrived", atMs: of.arrivesMs, order };
    }),
  ].sort((a, b) => a.atMs - b.atMs || a.order - b.order);

  const rowOf = (of: LaneMessage | LaneMark, what: string): number =>
    events.findIndex((event) => event.of === of && event.what === what);

  const ticks = ticksOf(events.map(({ atMs }) => `${Math.round(atMs - fromMs)} ms`));

  return {
    messages: messages.map((message) => ({
      ...message,
      sentMs: rowOf(message, "sent"),
      arrivesMs: rowOf(message, "arrived"),
    })),
    marks: marks.map((mark) => ({ ...mark, atMs: rowOf(mark, "mark") })),
    ticks,
    count: events.length,
  };
}

/**
 * Gives each message and mark since `fromMs` one row, with a level arrow. On an axis of seconds,
 * all messages of a handshake would lie on one line.
 */
export function recentRows(
  arrows: readonly LaneMessage[],
  marks: readonly LaneMark[],
  fromMs: number,
  timeText: (atMs: number) => string,
): Rows {
  const timeOf = (event: LaneMessage | LaneMark) => ("lane" in event ? event.atMs : event.sentMs);
  const events = [...marks, ...arrows]
    .filter((event) => timeOf(event) >= fromMs)
    .sort((a, b) => timeOf(a) - timeOf(b))
    .slice(-MAX_MESSAGES);

  return {
    messages: events.flatMap((event, row) =>
      "lane" in event ? [] : { ...event, sentMs: row, arrivesMs: row },
    ),
    marks: events.flatMap((event, row) => ("lane" in event ? { ...event, atMs: row } : [])),
    ticks: ticksOf(events.map((event) => timeText(timeOf(event)))),
    count: events.length,
  };
}

/** Of several rows with the same time, only the first is labelled. */
function ticksOf(timesOfRows: readonly string[]): Rows["ticks"] {
  return timesOfRows.flatMap((text, row) =>
    text === timesOfRows[row - 1] ? [] : { atMs: row, text },
  );
}
