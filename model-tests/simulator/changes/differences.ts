/**
 * Finds the differences between two recordings of the same run, one of the working tree ("now") and
 * one of an earlier commit ("before").
 *
 * The runs are compared moment by moment. If only the content of a packet or a write differs, they
 * stay in step, and the comparison goes on. But one packet more or less shifts all later delays of
 * the simulator. The runs then have nothing more to tell each other, and the comparison ends.
 */
import { isDeepStrictEqual } from "node:util";
import { formatValue } from "../../../linearizability/server-rules/difference.ts";
import { type Deed, describeDeed, type Narration, narrate } from "./narration.ts";
import { storyOf } from "./story.ts";
import { type Action, areSame, type Compared, isSame, type Turn } from "./turns.ts";

/**
 * What a difference concerns. Only `behaviour` (packets, answers, connections and the disk) can
 * influence the rest of a run at once.
 */
export const ASPECTS = ["behaviour", "timers", "monitoring", "logs"] as const;
export type Aspect = (typeof ASPECTS)[number];

export interface Difference {
  readonly aspect: Aspect;

  /** The same text for all differences of one kind, such as "sends SNAP instead of sends DIFF". */
  readonly kind: string;

  /** Whether the behaviour has differed earlier in the run, so that this may be a consequence. */
  readonly isLater: boolean;

  /** When and where it happens, and what differs, in lines for the reader. */
  readonly lines: readonly string[];

  /** What has led to it (story.ts). */
  readonly story: readonly string[];
}

export interface Differences {
  /** The first difference of each kind, in the order of the run. */
  readonly differences: readonly Difference[];

  /** Whether the runs have got out of step, so that their rest was not compared. */
  readonly haveParted: boolean;
}

/** All turns that one server takes at one instant, on both sides. */
interface Moment {
  readonly atMs: number;
  readonly server: number;
  readonly before: Action[];
  readonly now: Action[];
}

/** More kinds than this in one run are almost surely consequences of the first ones. */
const MAX_KINDS_OF_AN_ASPECT = 12;

/** Of a longer list of deeds, only the first are shown. */
const MAX_SHOWN_DEEDS = 4;

export function differencesBetween(before: Compared, now: Compared): Differences {
  const differences: Difference[] = [];
  const found = (aspect: Aspect) => differences.filter((it) => it.aspect === aspect);
  let narration: Narration | undefined;

  for (const moment of momentsOf(before, now)) {
    if (areSame(moment.before, moment.now)) continue;

    // Decoding is slow, and most runs never get here.
    narration ??= new Map([...narrate(before.turns), ...narrate(now.turns)]);
    const isLater = found("behaviour").length > 0;

    for (const aspect of ASPECTS) {
      for (const { kind, lines } of contrastsIn(moment, aspect, narration)) {
        const earlier = found(aspect);
        const isNew = !earlier.some((difference) => difference.kind === kind);
        if (!isNew || earlier.length >= MAX_KINDS_OF_AN_ASPECT) continue;

        const story = aspect === "logs" ? [] : storyOf(moment, { before, now }, narration);
        differences.push({ aspect, kind, isLater, lines, story });
      }
    }

    if (!areInStep(moment)) return { differences, haveParted: true };
  }

  // The oracle also looks into the servers, so it may tell two runs apart that look the same.
  const [earlier] = before.outcome.failures;
  const [present] = now.outcome.failures;
  if (earlier?.name !== present?.name) {
    const { name, detail } = (present ?? earlier)!;
    const kind = `${present === undefined ? "no longer" : "now"} violates ${name}`;
    const isLater = found("behaviour").length > 0;
    differences.push({ aspect: "behaviour", kind, isLater, lines: [detail], story: [] });
  }
  return { differences, haveParted: false };
}

/** The moments of both runs, in the order of time. */
function momentsOf(before: Compared, now: Compared): Moment[] {
  const moments = new Map<string, Moment>();
  const add = (side: "before" | "now", { atMs, server, actions }: Turn): void => {
    if (actions.length === 0) return;

    const key = `${atMs} ${server}`;
    const moment = moments.get(key) ?? { atMs, server, before: [], now: [] };
    moments.set(key, moment);
    moment[side].push(...actions);
  };
  for (const turn of before.turns) add("before", turn);
  for (const turn of now.turns) add("now", turn);

  // A failure ends a run in the middle of a moment, and what the other run does then is no news.
  const endMs = Math.min(...[before, now].map(failedAtMs));
  return [...moments.values()].filter(({ atMs }) => atMs < endMs).sort((a, b) => a.atMs - b.atMs);
}

function failedAtMs({ outcome, turns }: Compared): number {
  return outcome.failures.length === 0 ? Number.POSITIVE_INFINITY : (turns.at(-1)?.atMs ?? 0);
}

function aspectOf({ type }: Action): Aspect {
  if (type === "timer.set") return "timers";
  if (type === "word") return "monitoring";
  return type === "logger.write" ? "logs" : "behaviour";
}

/** Whether both sides ask the same of their host, apart from the bytes. */
function areInStep({ before, now }: Moment): boolean {
  const outline = (actions: readonly Action[]) =>
    actions
      .filter((action) => aspectOf(action) === "behaviour")
      .map(({ type, fields }) => `${type} ${fields["socket"] ?? fields["file"]}`);
  return isDeepStrictEqual(outline(before), outline(now));
}

type Contrast = Pick<Difference, "kind" | "lines">;

/** How the two sides of a moment differ in one aspect. */
function contrastsIn(moment: Moment, aspect: Aspect, narration: Narration): Contrast[] {
  const ofAspect = (actions: readonly Action[]) => actions.filter((it) => aspectOf(it) === aspect);
  const actionsBefore = ofAspect(moment.before);
  const actionsNow = ofAspect(moment.now);
  if (areSame(actionsBefore, actionsNow)) return [];

  // Take away what both sides do, in any order: first whole actions, then single packets. A timer
  // may have been renamed, but one with the same name is the better match.
  const deedsOf = (actions: readonly Action[]) => actions.flatMap((it) => narration.get(it)!);
  const unrenamed = pairUp(
    actionsBefore,
    actionsNow,
    (a, b) => a.timer === b.timer && isSame(a, b),
  );
  const actions = pairUp(unrenamed.onlyBefore, unrenamed.onlyNow, isSame);
  const deeds = pairUp(deedsOf(actions.onlyBefore), deedsOf(actions.onlyNow), isDeepStrictEqual);
  const { pairs, onlyBefore, onlyNow } = pairUp(
    deeds.onlyBefore,
    deeds.onlyNow,
    (before, now) => before.what === now.what,
  );

  const contrasts = pairs.map(([before, now]) => otherContent(before, now));
  if (onlyBefore.length + onlyNow.length > 0) contrasts.unshift(otherDeeds(onlyBefore, onlyNow));

  // The order of log messages and timers within one instant has no meaning.
  if (contrasts.length === 0 && aspect === "behaviour") {
    contrasts.push({
      kind: "does the same in another order, or in other pieces",
      lines: sideBySide(deedsOf(actionsBefore), deedsOf(actionsNow)),
    });
  }

  const place = `At ${(moment.atMs / 1000).toFixed(4)} s, server s${moment.server}:`;
  return contrasts.map(({ kind, lines }) => ({ kind, lines: [place, ...lines] }));
}

/** Pairs each item of one side with the first free item of the other side that matches it. */
function pairUp<T>(before: readonly T[], now: readonly T[], match: (a: T, b: T) => boolean) {
  const pairs: [before: T, now: T][] = [];
  const onlyBefore: T[] = [];
  const onlyNow = [...now];

  for (const item of before) {
    const at = onlyNow.findIndex((other) => match(item, other));
    if (at < 0) onlyBefore.push(item);
    else pairs.push([item, onlyNow.splice(at, 1)[0]!]);
  }
  return { pairs, onlyBefore, onlyNow };
}

/** One side does something that the other does not do at this moment. */
function otherDeeds(before: readonly Deed[], now: readonly Deed[]): Contrast {
  const lines = sideBySide(before, now);
  const kindBefore = before[0]?.kind;
  const kindNow = now[0]?.kind;

  if (kindNow === undefined) return { kind: `missing or later: ${kindBefore}`, lines };
  if (kindBefore === undefined) return { kind: `new or earlier: ${kindNow}`, lines };
  if (kindNow === kindBefore) return { kind: `${kindNow}, but another one`, lines };
  return { kind: `${kindNow}; before: ${kindBefore}`, lines };
}

/** Both sides do the same thing, but with other values. */
function otherContent(before: Deed, now: Deed): Contrast {
  const { field, sentence } = firstDifference(before.content, now.content, []);
  return {
    kind: `${now.kind}, with other ${field === "bytes" ? "bytes" : `values in ${field}`}`,
    lines: [...sideBySide([before], [now]), `  ${sentence}`],
  };
}

function sideBySide(before: readonly Deed[], now: readonly Deed[]): string[] {
  const column = (label: string, deeds: readonly Deed[]) => {
    const lines = deeds.slice(0, MAX_SHOWN_DEEDS).map((deed) => describeDeed(deed));
    if (deeds.length > MAX_SHOWN_DEEDS) lines.push(`and ${deeds.length - MAX_SHOWN_DEEDS} more`);
    if (deeds.length === 0) lines.push("does nothing of this kind at this moment");
    return lines.map((line, at) => `  ${(at === 0 ? label : "").padEnd(8)}${line}`);
  };
  return [...column("before:", before), ...column("now:", now)];
}

/**
 * The innermost field in which two unequal values first differ. `field` is its path without the
 * indexes of lists, such as `txn.body.path`.
 */
function firstDifference(
  before: unknown,
  now: unknown,
  path: readonly string[],
): { field: string; sentence: string } {
  const field = path.filter((key) => !/^\d+$/.test(key)).join(".");
  if (Buffer.isBuffer(before) && Buffer.isBuffer(now)) {
    return { field, sentence: describeBytes(before, now, field) };
  }

  if (isRecord(before) && isRecord(now) && before["length"] === now["length"]) {
    const keys = [...Object.keys(before), ...Object.keys(now)];
    const key = keys.find((it) => !isDeepStrictEqual(before[it], now[it]));
    if (key !== undefined) return firstDifference(before[key], now[key], [...path, key]);
  }

  const [valueBefore, valueNow] = [before, now].map((value) => formatValue(value, `.${field}`));
  return { field, sentence: `${path.join(".")} was ${valueBefore}, and is now ${valueNow}.` };
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Buffer.isBuffer(value);

const SHOWN_BYTES = 8;

function describeBytes(before: Buffer, now: Buffer, field: string): string {
  let at = 0;
  while (at < before.length && before[at] === now[at]) at++;

  // In a snapshot, the last path tells whose node this is.
  const lastPath = before
    .toString("latin1", 0, at)
    .match(/\/[\w/.-]+/g)
    ?.at(-1);
  const near = lastPath === undefined ? "" : `, after the text "${lastPath}"`;
  const subject = field === "bytes" ? "The bytes differ" : `${field} differs`;

  const hex = (bytes: Buffer) => bytes.toString("hex", at, at + SHOWN_BYTES) || "nothing";
  return `${subject} from offset ${at} on${near}: ${hex(before)} before, and ${hex(now)} now.`;
}
