/** Runs this server's standing chart (spec/ensemble/standing.machine.ts). */
import type { Identity } from "../../../../spec/ensemble/identity.ts";
import { type StandingEvent, standingMachine } from "../../../../spec/ensemble/standing.machine.ts";
import type { Standing } from "../../../../spec/ensemble/standing.ts";
import type { ServerId } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { compileTable, UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import { originIn, votersIn } from "../../persistence/epoch-metadata.ts";
import type { RecoveredFact } from "../../persistence/storage-facts.ts";

const table = compileTable(standingMachine);

export class OwnStanding {
  readonly #otherVoters: readonly ServerId[];
  #state: number;

  /** @param otherVoters the voters in zoo.cfg, without this server */
  constructor(otherVoters: readonly ServerId[], current: Standing = "empty") {
    this.#otherVoters = otherVoters;
    this.#state = table.state(current);
  }

  get current(): Standing {
    return table.states[this.#state]!;
  }

  /** The disk has been read. */
  recovered(fact: RecoveredFact, identity: Identity | null): void {
    const { lastZxid, currentEpoch, epochMetadata = null, declaration = null } = fact;
    this.send({
      type: "RECOVERED",
      currentEpoch,
      origin: lastZxid > 0 ? originIn(epochMetadata) : "ensemble",
      declaration,
      hadOneVoter: this.#hadOneVoter(votersIn(epochMetadata)),
      isIdPending: identity !== null && identity.proposedIn !== null,
    });
  }

  send(event: StandingEvent): void {
    const column = table.columnOf(this.#state, event);
    const next = table.next(this.#state, column);
    if (next === UNEXPECTED) return;

    assert(table.effects(this.#state, column).length === 0, "The standing chart has no effects.");
    this.#state = next;
  }

  #hadOneVoter([voter, ...more]: readonly ServerId[]): boolean {
    if (voter === undefined || more.length > 0) return false;

    // A former observer of that voter has not led any epoch itself.
    return this.#otherVoters.length > 0 && !this.#otherVoters.includes(voter);
  }
}
