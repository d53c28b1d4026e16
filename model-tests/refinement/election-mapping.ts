/** Which actions of spec/proof/election.ts a step of the election chart is. */
import type { ElectionContext, ElectionEvent } from "../../spec/election/counting.ts";
import { sameVote } from "../../spec/election/vote-order.ts";
import { voted } from "../../spec/proof/election.ts";
import { isVoter } from "../../spec/quorum.ts";
import { NO_ZXID, type Vote } from "../../spec/vocabulary.ts";
import type { Actor } from "./actor.ts";
import type { ChartClaims } from "./chart-claims.ts";
import type { ZabMapping } from "./zab-mapping.ts";

export class ElectionMapping {
  readonly #actor: Actor;
  readonly #zab: ZabMapping;
  readonly #claims: ChartClaims;
  #proposal: Vote | null = null;

  constructor(actor: Actor, zab: ZabMapping, claims: ChartClaims) {
    this.#actor = actor;
    this.#zab = zab;
    this.#claims = claims;
  }

  stepped(
    from: string,
    event: ElectionEvent,
    to: string,
    { self: s, quorum, proposal, ballots }: ElectionContext,
  ): void {
    if (event.type !== "LOOK" && !from.startsWith("looking")) return;
    const joins =
      event.type === "APPOINTED" || (event.type === "NOTIFICATION" && event.state !== "LOOKING");
    const actor = this.#actor;
    const { electionEpoch: r, leader: l, peerEpoch: d } = proposal;
    const h = this.#zab.named(proposal.zxid);
    // A non-voter repeats what it hears. Servers with another configuration count that.
    if (!isVoter(quorum, s)) actor.assume(voted, [s, r, l, d, h], true);
    if (joins || proposal.zxid === NO_ZXID || !isVoter(quorum, s)) {
      return this.#claims.waive("stand", "vote", "elect");
    }
    if (event.type === "LOOK") actor.take("stand", { s, d, h });
    if (proposal !== this.#proposal) actor.take("vote", { s, r, l, d, h });
    this.#proposal = proposal;
    if (to.startsWith("looking")) return;
    // Those that have a leader already may have joined it without a vote.
    if (
      Object.values(ballots).some(
        ({ state, vote }) => state !== "LOOKING" && sameVote(vote, proposal),
      )
    ) {
      this.#claims.waive("elect");
    } else {
      actor.take("elect", {
        s,
        r,
        l,
        d,
        h,
        q: actor.those((voter) => actor.is(voted, voter, r, l, d, h)),
      });
    }
  }
}
