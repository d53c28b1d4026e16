import type { ZnodeTree } from "../../../../spec/models/znode-tree.ts";
import type { History } from "../../../history/history.ts";
import type { Findings } from "../../findings/violation.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { Callers } from "./callers.ts";
import type { Differences } from "./differences.ts";
import type { TreeSettings } from "./tree-settings.ts";
import type { UncertainZnodes } from "./uncertain-znodes.ts";

/** What the parts of whole-tree.ts share while it replays the writes on the reference tree. */
export interface TreeReplay {
  readonly history: History;
  readonly timeline: Timeline;
  readonly findings: Findings;
  readonly settings: TreeSettings;
  readonly tree: ZnodeTree;

  /** Handles the znodes whose state is uncertain; only in black-box mode. */
  readonly uncertainZnodes: UncertainZnodes | null;
  readonly callers: Callers;
  readonly differences: Differences;
}
