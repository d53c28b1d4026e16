/**
 * The test harness (see ../replay.ts) for the standing chart in a real OwnStanding, which runs the
 * chart as a compiled table. RECOVERED is caused by what a recovery would report of such files.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import type { StandingEvent } from "../../../spec/ensemble/standing.machine.ts";
import { type Epoch, makeZxid, type ServerId } from "../../../spec/vocabulary.ts";
import { OwnStanding } from "../../../src/server/replication/services/own-standing.ts";
import { listedIn } from "../pair-graph.ts";
import { type Obstacle, RecordingHarness } from "../replay.ts";

const MEMBER = {
  currentEpoch: 1,
  origin: "ensemble",
  declaration: null,
  hadOneVoter: false,
  isIdPending: false,
};

const DISKS = [
  {},
  { currentEpoch: -1 },
  { currentEpoch: 0 },
  { currentEpoch: 0, declaration: "initialize" },
  { declaration: "force-new-ensemble" },
  { origin: "restored" },
  { origin: "standalone" },
  { hadOneVoter: true },
  { isIdPending: true },
];

/** The events to try in a state. */
export const standingAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).flatMap((type) =>
    type === "RECOVERED" ? DISKS.map((disk) => ({ type, ...MEMBER, ...disk })) : [{ type }],
  );

export class StandingHarness extends RecordingHarness {
  readonly timers = null;
  readonly #standing = new OwnStanding([2, 3] as ServerId[]);

  provoke(event: EventObject): Obstacle {
    this.#provoke(event as StandingEvent);
    this.steps.push({ event, to: this.#standing.current });
    return null;
  }

  #provoke(event: StandingEvent): void {
    if (event.type !== "RECOVERED") {
      this.#standing.send(event);
      return;
    }

    const { currentEpoch, origin, declaration, hadOneVoter, isIdPending } = event;
    const voters = hadOneVoter ? [1] : [1, 2, 3];
    const fact = {
      type: "RECOVERED",
      lastZxid: makeZxid(1, 1),
      currentEpoch,
      acceptedEpoch: 1 as Epoch,
      truncatedTo: null,
      epochMetadata: origin === "ensemble" ? JSON.stringify([{ voters }]) : origin,
      ...(declaration !== null && { declaration }),
    } as const;
    this.#standing.recovered(fact, { id: "1", proposedIn: isIdPending ? (1 as Epoch) : null });
  }

  expected(): readonly string[] {
    return [];
  }
}
