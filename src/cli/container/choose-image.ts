/** One image stands for three, and a compose file in which only the image was changed does not say for which. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { readIfThere } from "../../host/disk/files.ts";
import { type Image, type ImageName, refusal, type Variables } from "./image.ts";

const ONLY_BITNAMI =
  /^ZOO_(SERVER_ID|PORT_NUMBER|ENABLE_|TLS_|LOG_LEVEL|HEAP_SIZE|LISTEN_ALLIPS|RECONFIG_|SNAPCOUNT|PRE_ALLOC|MAX_(SESSION|CNXNS)|AUTOPURGE_(INTERVAL|RETAIN)|ADMIN_SERVER_|CFG_(?!EXTRA$))/;

/** The first kind of evidence that points to any image decides. @throws StartError if several have data */
export function chooseImage(images: readonly Image[], variables: Variables): Image {
  const named = images.find(({ name }) => name === imageOf(variables))!;
  const withConfig = images.filter(({ configFile }) => existsSync(configFile));
  const withData = images.filter(({ dataDir }) => hasData(dataDir));
  if (withConfig.length === 0 && new Set(withData.map(({ dataDir }) => dataDir)).size > 1) {
    const places = withData.map(({ name, dataDir }) => `${dataDir} (${name})`).join(" and ");
    throw refusal(`There is data in ${places}. Set ZOETROPE_IMAGE to the name of the one to use.`);
  }
  const withVolume = images.filter(
    ({ name, dataDir }) =>
      volumeOf(dataDir)?.isAnonymous === false && (name !== "confluent" || hasConfluentPort(variables)),
  );
  const candidates = [withConfig, withData, withVolume].find((some) => some.length > 0) ?? [named];
  return candidates.includes(named) ? named : candidates[0]!;
}

const hasConfluentPort = (variables: Variables): boolean =>
  variables.names(/^ZOOKEEPER_(SECURE_)?CLIENT_PORT$/).length > 0;

/** Many files have a variable or two of another image. Those of ensembles count most. */
function imageOf(variables: Variables): ImageName {
  const count = (pattern: RegExp) => variables.names(pattern).length;
  const servers = variables.peek("ZOO_SERVERS");
  if (servers !== undefined) return /server\.\d+=/.test(servers) ? "official" : "bitnami";
  // Our image sets three of these.
  const outnumbers = count(/^(ZOOKEEPER|KAFKA)_/) > count(/^ZOO_(?!(CONF|DATA|LOG)_DIR$)/);
  if (hasConfluentPort(variables) && (outnumbers || count(/^ZOOKEEPER_SERVERS$/) > 0)) return "confluent";
  // With ALLOW_ANONYMOUS_LOGIN alone, the official image does the same, and keeps its data in a volume.
  return count(/^(ALLOW_ANONYMOUS_LOGIN|ZOO_ENABLE_AUTH)$/) > 0 && count(ONLY_BITNAMI) > 0 ? "bitnami" : "official";
}

export function hasData(dataDir: string): boolean {
  try {
    return readdirSync(join(dataDir, "version-2")).some((name) => /^(log|snapshot)\./.test(name));
  } catch (error) {
    // Data that this user may not read is data too.
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}

/**
 * The innermost mount that holds a path; null if that is the container's own file system. An anonymous volume is one that
 * the engine has made for the image, and has named with 64 hexadecimal digits.
 */
export function volumeOf(path: string): { readonly at: string; readonly isAnonymous: boolean } | null {
  const mounts = (readIfThere("/proc/self/mountinfo") ?? "").split("\n").map((line) => line.split(" "));
  const [innermost] = mounts
    .map(([, , , source = "", at = "/"]) => ({ at, isAnonymous: /\/[0-9a-f]{64}(\/|$)/.test(source) }))
    .filter(({ at }) => at !== "/" && `${path}/`.startsWith(`${at}/`))
    .sort((a, b) => b.at.length - a.at.length);
  return innermost ?? null;
}
