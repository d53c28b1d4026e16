/**
 * Says in plain sentences what is wrong with an answer:
 *
 *     Client 2 read /a = "0" after it had seen /ready = "yes". But client 1 wrote /a = "new" before
 *     /ready, so "new" was expected.
 */
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { describeRequest, quote } from "../findings/describe.ts";
import { capitalized } from "../findings/phrases.ts";
import { clientOf } from "../search/constraints.ts";
import { parentOf } from "../search/partitions.ts";
import type { Effect } from "../zxid-check/requests/effects.ts";
import { type Evidence, lastUpdateOf } from "./evidence.ts";

export function sentencesOf(operations: Operations, evidence: Evidence): string {
  return new Narrator(operations, evidence).tell();
}

class Narrator {
  readonly #operations: Operations;
  readonly #evidence: Evidence;

  constructor(operations: Operations, evidence: Evidence) {
    this.#operations = operations;
    this.#evidence = evidence;
  }

  tell(): string {
    const [circumstance, cause] = this.#explanation();
    const { expected } = this.#evidence;
    const conclusion = `But ${cause}, so ${expected} was expected.`;
    return `${capitalized(this.#answer())}${circumstance}. ${conclusion}${this.#hint()}`;
  }

  /** Recorders often take a lost connection for a failure. */
  #hint(): string {
    const { outcome } = this.#operations;
    const write = this.#evidence.shown?.op;
    const isUnsent =
      write !== undefined && outcome[write] === Outcome.fail && !this.#operations.isAnswered(write);
    return isUnsent ? ' If that request had been sent, record its end as "info".' : "";
  }

  /** `client 2 read /a = "0"`. */
  #answer(): string {
    const operations = this.#operations;
    const { culprit, path, aspect, actual } = this.#evidence;
    const client = this.#client(culprit);

    if (!isRead(operations.op[culprit]!) || aspect === "result") {
      return `${client} sent ${describeRequest(operations, culprit)} and got ${actual}`;
    }
    if (path !== operations.path[culprit]) {
      const withOrWithout = aspect === "missing" ? "without" : "with";
      return `${client} listed ${parentOf(path)} ${withOrWithout} ${path}`;
    }

    if (aspect === "missing") return `${client} did not find ${path}`;
    if (aspect === "version") return `${client} read ${path} at ${actual}`;
    if (operations.op[culprit] !== Op.getData) return `${client} found ${path}`;
    return `${client} read ${path} = ${actual}`;
  }

  /** Returns the rest of the first sentence, and the beginning of the second. */
  #explanation(): readonly [circumstance: string, cause: string] {
    const { path, aspect, expected, actual, missed, shown, sessionEnd } = this.#evidence;

    const unreal = this.#whyNotShown();
    if (unreal !== null) return ["", unreal];

    if (sessionEnd !== null) {
      const end = sessionEnd < 0 ? "had expired" : `had been closed by ${this.#client(sessionEnd)}`;
      return [this.#afterUpdate(), `${path} is ephemeral, and its session ${end}`];
    }
    if (missed === null && shown !== null) {
      return ["", "no order of the earlier operations leads to that state"];
    }
    if (missed === null) return ["", `nothing had created ${path} by then`];

    const isGone = aspect === "missing" || (aspect === "result" && actual !== "NODEEXISTS");
    const isEphemeralGone = missed.owner !== 0 && isGone && expected !== "NOCHILDRENFOREPHEMERALS";
    const lives = isEphemeralGone ? ", and that session was still alive" : "";
    const [circumstance, cause] = this.#whyMissed(missed);
    return [circumstance, `${cause}${lives}`];
  }

  /** Why no write can have produced what the culprit has read; null if one can. */
  #whyNotShown(): string | null {
    const { outcome, err, invoked, completed, op } = this.#operations;
    const { culprit, shown, aspect } = this.#evidence;
    if (aspect !== "value" && aspect !== "present") return null;
    if (shown === null) return op[culprit] === Op.getData ? "no request wrote that value" : null;

    const write = `${this.#client(shown.op)}'s ${describeRequest(this.#operations, shown.op)}`;
    if (outcome[shown.op] === Outcome.fail) {
      return `that comes only from ${write}, which failed with ${err[shown.op]}`;
    }

    const isOwnLater = this.#areOfOneClient(shown.op, culprit) && shown.op > culprit;
    const isLater = isOwnLater || invoked[shown.op]! > completed[culprit]!;
    return isLater ? `that comes from ${write}, a later request` : null;
  }

  #whyMissed(missed: Effect): readonly [circumstance: string, cause: string] {
    const { culprit, reason } = this.#evidence;
    const wrote = `${this.#client(missed.op)} ${describeEffect(missed)}`;

    switch (reason?.kind) {
      case "own write":
        return [this.#afterSync(), `before that, ${wrote} in the same session`];

      case "acknowledged": {
        const what = this.#operations.op[reason.request] === Op.sync ? "sync" : "request";
        const request = `${reason.request === culprit ? "this" : "that"} ${what}`;
        return [this.#afterUpdate(), `${wrote}, which was acknowledged before ${request} was sent`];
      }

      case "seen": {
        const seen = describeState(reason.write);
        const cause = `${wrote}${this.#relation(missed, reason.write)}`;
        if (this.#areOfOneClient(reason.read, culprit))
          return [` after it had seen ${seen}`, cause];

        const other = `${this.#client(reason.read)} had already seen ${seen}`;
        return [`${this.#afterUpdate()}, when ${other}`, cause];
      }

      default:
        return ["", `according to the earlier responses, the last change was that ${wrote}`];
    }
  }

  /** How the missed write relates to the one that was seen. */
  #relation(missed: Effect, seen: Effect): string {
    if (seen.path === missed.path) return ", and no later write explains this response";
    if (seen.op === missed.op) return " in the same multi";
    if (this.#areOfOneClient(seen.op, missed.op)) return ` before ${seen.path}`;
    return ` before ${this.#client(seen.op)} changed ${seen.path}`;
  }

  #afterSync(): string {
    const update = lastUpdateOf(this.#operations, this.#evidence.culprit);
    return this.#operations.op[update] === Op.sync ? " after a sync" : "";
  }

  /** The request by which the culprit's client has caught up. */
  #afterUpdate(): string {
    const { culprit } = this.#evidence;
    const update = lastUpdateOf(this.#operations, culprit);
    if (update < 0 || update === culprit) return "";

    return this.#afterSync() || ` after its ${describeRequest(this.#operations, update)}`;
  }

  #client(i: number): string {
    return `client ${this.#operations.proc[i]}`;
  }

  #areOfOneClient(a: number, b: number): boolean {
    return clientOf(this.#operations, a) === clientOf(this.#operations, b);
  }
}

/** `wrote /a = "new"`. */
function describeEffect(effect: Effect): string {
  if (effect.kind === "delete") return `deleted ${effect.path}`;
  if (effect.owner !== 0) return `created the ephemeral node ${effect.path}`;
  return `${effect.kind === "create" ? "created" : "wrote"} ${effect.path} = ${quote(effect.data)}`;
}

/** `/ready = "yes"`. */
function describeState({ kind, path, data }: Effect): string {
  return kind === "delete" ? `that ${path} was deleted` : `${path} = ${quote(data)}`;
}
