/**
 * The refinement mapping for leader election: it translates each step of a server's election chart
 * into the actions `stand`, `vote` and `elect` of spec/proof/election.ts.
 *
 * The parameters are named as in the proof: the server s votes in round r for the leader l, whose
 * epoch is d and whose history is h.
 */
import type { ElectionContext, ElectionEvent } from "../../spec/election/counting.ts";
import { sameVote } from "../../spec/election/vote-order.ts";
import { voted } from "../../spec/proof/election.ts";
import { isVoter } from "../../spec/quorum.ts";
import { NO_ZXID, type Vote } from "../../spec/vocabulary.ts";
import type { Actor } from "./actor.ts";
import type { ChartClaims } from "./chart-claims.ts";
import type { Uncovered } from "./uncovered.ts";
import type { ZabMapping } from "./zab-mapping.ts";

export class ElectionMapping {
  readonly #actor: Actor;
  readonly #zab: ZabMapping;
  readonly #claims: ChartClaims;
  readonly #leaveOut: (what: Uncovered) => void;

  /** The last proposal for which the action `vote` was taken. */
  #proposal: Vote | null = null;

  constructor(
    actor: Actor,
    zab: ZabMapping,
    claims: ChartClaims,
    leaveOut: (what: Uncovered) => void,
  ) {
    this.#leaveOut = leaveOut;
    this.#actor = actor;
    this.#zab = zab;
    this.#claims = claims;
  }

  /** To be called after each step of the election chart, with the context after the step. */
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
    const h = this.#zab.historyAt(proposal.zxid);

    // A non-voter repeats the votes that it receives. Servers with another configuration count
    // them.
    if (!isVoter(quorum, s)) actor.assume(voted, [s, r, l, d, h], true);

    // The proof leaves out joining a leader that others have chosen, and a server without a vote.
    if (joins || proposal.zxid === NO_ZXID || !isVoter(quorum, s)) {
      this.#claims.waive("stand", "vote", "elect");
      if (!to.startsWith("looking")) this.#leaveOut(joins ? "join" : "no vote");
      return;
    }

    if (event.type === "LOOK") actor.take("stand", { s, d, h });
    if (proposal !== this.#proposal) actor.take("vote", { s, r, l, d, h });
    this.#proposal = proposal;
    if (to.startsWith("looking")) return;

    // The election has ended. Servers that have this leader already may have joined it without a
    // vote, so if any of them was counted, there need not be a quorum of votes.
    const countsDecidedServer = Object.values(ballots).some(
      ({ state, vote }) => state !== "LOOKING" && sameVote(vote, proposal),
    );
    if (countsDecidedServer) {
      this.#claims.waive("elect");
      this.#leaveOut("join");
    } else {
      const q = actor.serversWhere((voter) => actor.is(voted, voter, r, l, d, h));
      actor.take("elect", { s, r, l, d, h, q });
    }
  }
}
