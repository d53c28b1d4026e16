import { type ActionName, implementing } from "./abstract-actions.ts";

/**
 * The `meta` of a state that has a place in "Zab: High-performance broadcast for primary-backup
 * systems" (DSN 2011). The viewer of the charts shows it.
 * @param place as the paper names it: ℓ is the leader, f a follower, and the first number the phase
 * @param java the corresponding code of Apache ZooKeeper
 * @param implemented the actions of the proof that the state starts
 */
export function inZab(place: string, java: string, ...implemented: ActionName[]) {
  return { origin: `Zab (DSN 2011), ${place}; ${java}`, ...implementing(...implemented) };
}
