/**
 * The settings of a simulated run. They come from the server's own table of keys, so a new number
 * or flag is varied without a line here. A key that is not varied needs a reason in `NOT_VARIED`.
 */
import { SUPER_SETTING } from "../../harness/processes/super-user.ts";
import { drawValue } from "../../linearizability/steps/drawn-settings.ts";
import { ADMIN_KEYS, AUDIT_KEYS } from "../../src/server/config/keys/admin-keys.ts";
import { AUTH_KEYS } from "../../src/server/config/keys/auth-keys.ts";
import { DEFAULTS, KEYS } from "../../src/server/config/keys/config-keys.ts";
import type { KeyRule } from "../../src/server/config/keys/key-rule.ts";
import { TLS_KEYS } from "../../src/server/config/keys/tls-keys.ts";
import type { Random } from "../../src/testing/random.ts";
import { hasReconfigs } from "./operations.ts";
import { FEATURES, type Schedule } from "./schedule.ts";

/** By reason: the keys to which no run gives another value. */
export const NOT_VARIED: Readonly<Record<string, readonly string[]>> = {
  "TLS, SASL and the audit log are not simulated. The checks security and client-matrix vary them.":
    Object.keys({ ...TLS_KEYS, ...AUTH_KEYS, ...AUDIT_KEYS }).filter(
      (key) => key !== "zoetrope.apacheSessionPasswords" && !key.startsWith("enforce.auth"),
    ),
  "Only the real host reads them.": [
    ...Object.keys(ADMIN_KEYS),
    "clientPortListenBacklog",
    "datadir.autocreate",
    "zoetrope.recordingDir",
  ],
  "They name a file, a port or a role, which the simulated machine decides.": [
    "dataDir",
    "dataLogDir",
    "dynamicConfigFile",
    "clientPort",
    "clientPortAddress",
    "peerType",
    "zoetrope.traceFile",
  ],
  "There is only one valid value.": ["electionAlg"],
  "It is another name of syncEnabled.": ["observer.syncEnabled"],
  "The simulated disk is memory, so the log grows in the smallest steps.": ["preAllocSize"],
  "A run is too short for the scrubber's usual pause.": ["zoetrope.scrubInterval"],
  "The oracle needs all words, and expects that nodes are removed at the next check.": [
    "4lw.commands.whitelist",
    "znode.container.maxPerMinute",
  ],
  "A new ensemble would wait for its operator. The check scenarios covers that.": ["db.autocreate"],
  "The oracle does not model the requests that they reject. Unit tests cover them.": [
    "maxCnxns",
    "multiRead.maxOps",
    "multiRead.maxResponseBytes",
  ],
};

/** Most runs have short ticks. With the default of 2 s, syncLimit would pass first. */
const MIN_SUSPECT_AFTER_MS = 500;

/** No session can be served whose timeout is only a few round trips of the simulated network. */
const MIN_TIMEOUT_MS = 200;

export const keyOf = (line: string): string => line.slice(0, line.indexOf("="));

const keysOfFeatures = Object.values(FEATURES).flatMap(([, ...lines]) => lines.map(keyOf));

/** A feature that switches something on says with which operations it fits, so it keeps its key. */
const DRAWN_KEYS = (Object.entries(KEYS) as [string, KeyRule][]).filter(([key, { field }]) => {
  const isSize = typeof DEFAULTS[field] === "number" && DEFAULTS[field] > 0;
  const hasReason = Object.values(NOT_VARIED).some((keys) => keys.includes(key));
  return !hasReason && (isSize || !keysOfFeatures.includes(key));
});

/** Draws lines of zoo.cfg for this share of the keys. The server accepts each line as it is. */
export function drawSettings(share: number, random: Random): string[] {
  return DRAWN_KEYS.flatMap(([key, rule]) => {
    const value = String(drawValue(DEFAULTS[rule.field], random));
    const isAllowed = rule.apply({ ...DEFAULTS }, value, DEFAULTS) === "accepted";
    const isTooShort = key === "minSessionTimeout" && Number(value) < MIN_TIMEOUT_MS;
    return random.chance(share) && isAllowed && !isTooShort ? [`${key}=${value}`] : [];
  });
}

/** The lines of zoo.cfg for a schedule. Of two lines with the same key, the later one counts. */
export function settingsOf(schedule: Schedule, { hasWorkloads = false } = {}): string[] {
  const { tickTimeMs, syncLimitTicks, sessionMs, features, operations, settings = [] } = schedule;
  const isReconfigured = hasReconfigs(operations);
  const minimum = settings.find((line) => keyOf(line) === "minSessionTimeout")?.split("=")[1];
  const maximumMs = Math.max(3 * sessionMs, hasWorkloads ? 15_000 : 0, Number(minimum ?? 0));

  return [
    ...settings,
    `tickTime=${tickTimeMs}`,
    `syncLimit=${syncLimitTicks}`,
    `zoetrope.suspectAfter=${Math.max(MIN_SUSPECT_AFTER_MS, tickTimeMs)}`,
    `initLimit=${2 * syncLimitTicks}`,
    `maxSessionTimeout=${maximumMs}`,
    `reconfigEnabled=${isReconfigured}`,
    `standaloneEnabled=${!isReconfigured}`,
    "maxClientCnxns=0",
    "preAllocSize=64",
    "4lw.commands.whitelist=*",
    SUPER_SETTING,
    "zoetrope.apacheSessionPasswords=true",
    "znode.container.checkIntervalMs=400",
    "znode.container.maxPerMinute=1000000",
    ...features.flatMap((name) => FEATURES[name]!.slice(1) as string[]),
  ];
}
