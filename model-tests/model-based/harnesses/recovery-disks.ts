/**
 * The paths of the recovery chart, which depend on the disk. There is one for every combination of
 * valid and invalid snapshots, logs, epoch files and settings, and one more for each of its steps
 * at which the disk can fail. The expected events are computed from the disk's content.
 */
import type { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import { type RecoveryContext, treeDiffers } from "../../../spec/storage/recovery-setup.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Reference } from "../replay.ts";
import type { Script } from "../setting.ts";
import { DISTRUSTED, type DiskScenario, RecoveryHarness } from "./recovery-harness.ts";

export function* recoveryScripts(eventsOfLastPath: () => number): Generator<Script> {
  for (const scenario of scenarios()) {
    yield scriptOf(scenario, null);

    // The first step needs no disk operation.
    const events = eventsOfLastPath();
    for (let index = 1; index < events; index++) yield scriptOf(scenario, index);
  }
}

/** @param failsAt the index of the step at which the disk fails instead */
function scriptOf(scenario: DiskScenario, failsAt: number | null): Script {
  const { truncateTo, epochFiles, autoCreate, trustEmptySnapshot } = scenario;
  const setsAside = scenario.repair === "now";
  const damage = setsAside ? treeDiffers(DISTRUSTED) : null;
  const task = { truncateTo, mayRepair: scenario.repair !== "impossible", setsAside, damage };

  return {
    situation: Object.entries(scenario)
      .map(([key, value]) => `${key}: ${value}`)
      .join(", "),
    input: { ...task, epochFiles, autoCreate, trustEmptySnapshot },
    harness: () => new RecoveryHarness(scenario),
    next: (chart: Reference<typeof recoveryMachine>, index) => {
      const type = next(scenario, chart);
      if (type === null) return null;
      return { type: index === failsAt ? "DISK_FAILED" : type };
    },
  };
}

/** The next event that the disk's content must cause; null at the end. */
function next(scenario: DiskScenario, chart: Reference<typeof recoveryMachine>): string | null {
  if (chart.done || chart.matches("failed")) return null;
  const { snapshots, skipped } = chart.context as unknown as RecoveryContext;
  const isNewest = snapshots[0] === "snapshot.3";
  switch (chart.state) {
    case "settling":
      return "WRITES_SETTLED";
    case "listing":
      return scenario.logs === "misplaced" ? "DATA_REFUSED" : "LISTED";
    case "history.inspecting":
      return isNewest && scenario.newest === "short" ? "SNAPSHOT_UNUSABLE" : "SNAPSHOT_WHOLE";
    case "history.loading":
      return isNewest && scenario.newest === "changed" ? "SNAPSHOT_UNUSABLE" : "SNAPSHOT_LOADED";
    case "history.probing":
      return scenario.logs === "empty" ? "LOGS_EMPTY" : "LOGS_HOLD_TXNS";
    case "history.replaying": {
      const noTxns = scenario.logs === "none" || scenario.logs === "empty";
      // An unusable snapshot represents txns that only the log could restore.
      if (noTxns && skipped > 0) return "DATA_REFUSED";
      return scenario.logs === "changed" ? "DATA_REFUSED" : "REPLAYED";
    }
    case "epochs.reading":
      return scenario.epochs === "forgotten" ? "DATA_REFUSED" : "EPOCHS_READ";
    case "damaged.settingAside":
    case "epochs.discarding":
      return "FILES_SET_ASIDE";
    case "removing":
    case "promising.tidying":
      return "CUT_MADE";
    case "creating":
      return "SNAPSHOT_CREATED";
    default:
      return "EPOCH_WRITTEN";
  }
}

function* scenarios(): Generator<DiskScenario> {
  const plain = {
    newest: "none",
    oldest: "good",
    epochs: "good",
    truncateTo: null,
    epochFiles: true,
    autoCreate: true,
    trustEmptySnapshot: false,
    repair: "impossible",
  } as const;

  // A server that has only had sessions joins an ensemble, or goes on alone.
  for (const epochFiles of [true, false]) {
    yield { ...plain, logs: "sessions", epochs: "none", epochFiles };
  }

  // An operator has put logs where they do not belong.
  yield { ...plain, logs: "misplaced" };
  yield { ...plain, logs: "of a later epoch" };

  // One file shows that another is incomplete or missing.
  for (const repair of ["impossible", "possible"] as const) {
    yield { ...plain, newest: "ahead", logs: "whole", repair };
    yield { ...plain, logs: "of a later epoch", epochs: "only promised", repair };
  }

  for (const newest of ["good", "short", "changed", "none"] as const) {
    for (const oldest of ["good", "none"] as const) {
      for (const logs of ["whole", "torn", "changed", "empty", "none", "short"] as const) {
        for (const epochs of [
          "good",
          "none",
          "nonsense",
          "leftover",
          "ahead",
          "repair",
          "forgotten",
        ] as const) {
          for (const truncateTo of [null, 2 as Zxid, 4 as Zxid]) {
            for (const epochFiles of [true, false]) {
              for (const flags of [0, 1, 2, 3]) {
                const autoCreate = (flags & 1) === 0;
                const trustEmptySnapshot = (flags & 2) !== 0;
                const scenario = {
                  newest,
                  oldest,
                  logs,
                  epochs,
                  truncateTo,
                  epochFiles,
                  autoCreate,
                  trustEmptySnapshot,
                };
                for (const repair of ["impossible", "possible", "now"] as const) {
                  if (isWorthTrying({ ...scenario, repair })) yield { ...scenario, repair };
                }
              }
            }
          }
        }
      }
    }
  }
}

/**
 * Skips combinations that make no difference: irrelevant settings, and files that TRUNC ignores.
 */
function isWorthTrying(scenario: DiskScenario): boolean {
  const { newest, oldest, logs, epochs, truncateTo, epochFiles, autoCreate, trustEmptySnapshot } =
    scenario;
  const bare = newest === "none" && oldest === "none";
  if (!bare && (!autoCreate || trustEmptySnapshot)) return false;
  if (!epochFiles && (epochs !== "good" || scenario.repair !== "impossible")) return false;
  // The cases that matter only for repairs are tried with the default settings.
  const isOfRepair =
    scenario.repair !== "impossible" ||
    logs === "short" ||
    ["ahead", "repair", "forgotten"].includes(epochs);
  if (
    isOfRepair &&
    (!autoCreate || trustEmptySnapshot || truncateTo !== null || (oldest === "none" && !bare))
  ) {
    return false;
  }
  if (scenario.repair === "now" && (newest !== "good" || logs !== "short")) return false;
  // The txns before the newest snapshot are nowhere else.
  if (truncateTo === 2) return logs === "none" && newest === "good" && oldest === "good";
  if (truncateTo !== null && logs !== "whole") return false;
  // Without snapshots, the logs would have no starting point.
  return !(bare && trustEmptySnapshot && logs === "changed");
}
