/**
 * Lets a state of a chart cite its origin: its step in the Zab paper, and its counterpart in Apache
 * ZooKeeper. The chart viewer shows the citation; it has no effect on a server.
 */
import { type ActionName, implementing } from "./abstract-actions.ts";

/**
 * The `meta` of a state that corresponds to a part of "Zab: High-performance broadcast for
 * primary-backup systems" (DSN 2011).
 * @param place the part as the paper names it. In "step ℓ.1.2", ℓ is the leader (f is a follower),
 * 1 the phase and 2 the step.
 * @param java the corresponding method of Apache ZooKeeper
 * @param implemented the actions of the proof (spec/proof) that the state starts
 */
export function inZab(place: string, java: string, ...implemented: ActionName[]) {
  return { origin: `Zab (DSN 2011), ${place}; ${java}`, ...implementing(...implemented) };
}
