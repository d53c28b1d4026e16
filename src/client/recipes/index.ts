/**
 * `zoetrope/recipes`: locks, elections, semaphores, barriers, counters, queues, groups, caches and
 * service discovery. They use the same nodes as Apache Curator's recipes, so that clients of both
 * libraries can work together.
 */
export type { WaitOptions } from "../limit.ts";
export {
  type BarrierMembership,
  closeBarrier,
  enterBarrier,
  openBarrier,
  passBarrier,
} from "./barrier.ts";
export {
  type CachedNode,
  type FollowNodeOptions,
  followNode,
  TreeCache,
  type TreeCacheOptions,
  type TreeChange,
} from "./cache.ts";
export { Counter, type CounterOptions } from "./counter.ts";
export {
  findServices,
  followServices,
  registerService,
  type ServiceDescription,
  type ServiceInstance,
} from "./discovery.ts";
export {
  type CandidateOptions,
  currentLeader,
  followLeader,
  type Leadership,
  lead,
} from "./election.ts";
export { followGroup, groupMembers, joinGroup, type Members } from "./group.ts";
export { type KeptNode, keepNode } from "./kept-node.ts";
export type { GuardedClient, GuardedOperations, Lease } from "./lease.ts";
export {
  acquireLock,
  acquireLocks,
  acquireReadLock,
  acquireWriteLock,
  type Leases,
  tryLock,
  withLock,
} from "./lock.ts";
export { ensurePath } from "./nodes.ts";
export type { FollowOptions, ReadOptions, RecipeOptions } from "./options.ts";
export { dequeue, enqueue } from "./queue.ts";
export { type RunAsLeaderOptions, runAsLeader, type Term } from "./run-as-leader.ts";
export { acquirePermit } from "./semaphore.ts";
export { inSessions } from "./sessions.ts";
