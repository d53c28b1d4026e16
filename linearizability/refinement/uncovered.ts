/**
 * What servers do that is no action of the proved protocol, although it bears on its guarantees.
 * The refinement check counts these cases. Each has its words for one and for several.
 */
export const UNCOVERED = {
  upgrade: [
    "write sent before its session's upgrade",
    "writes sent before their sessions' upgrades",
  ],
  "changed timeout": ["session whose timeout changed", "sessions whose timeouts changed"],
  "local session": ["connection of a local session", "connections of local sessions"],
  join: ["join of an elected leader", "joins of an elected leader"],
  "no vote": ["election without a vote", "elections without a vote"],
  "disk of an observer": ["write of an observer", "writes of observers"],
} as const;
export type Uncovered = keyof typeof UNCOVERED;
