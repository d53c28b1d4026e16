/** `zoetrope/testing`: a ZooKeeper ensemble inside a test. */
export type { Duration } from "./ensemble.ts";
export {
  type EnsembleOptions,
  type EnsembleSnapshot,
  type Session,
  type TestContext,
  TestEnsemble,
} from "./ensemble.ts";
export type { Tree } from "./tree.ts";
