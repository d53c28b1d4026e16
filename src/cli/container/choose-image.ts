/** One image stands for three, and a compose file in which only the image was changed does not say for which. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { readIfThere } from "../../host/disk/files.ts";
import { type Image, type ImageName, refusal, type Variables } from "./image.ts";

/** Variables that only one of the images knows, those of ensembles first. */
const SIGNS: readonly (readonly [ImageName, name: string, value?: RegExp])[] = [
  ["official", "ZOO_SERVERS", /server\.\d+=/],
  ["bitnami", "ZOO_SERVERS"],
  ["confluent", "ZOOKEEPER_SERVERS"],
  ["bitnami", "ZOO_ENABLE_AUTH"],
  ["bitnami", "ALLOW_ANONYMOUS_LOGIN"],
  ["confluent", "ZOOKEEPER_CLIENT_PORT"],
  ["confluent", "ZOOKEEPER_SECURE_CLIENT_PORT"],
];

/** The first kind of evidence that points to any image decides. @throws StartError if several have data */
export function chooseImage(images: readonly Image[], variables: Variables): Image {
  const withData = images.filter(({ dataDir }) => hasData(dataDir));
  if (withData.length > 1) {
    const places = withData.map(({ name, dataDir }) => `${dataDir} (${name})`).join(" and ");
    throw refusal(`There is data in ${places}. Set ZOETROPE_IMAGE to the name of the one to use.`);
  }
  const withConfig = images.filter(({ configFile }) => existsSync(configFile));
  const withVolume = images.filter(({ dataDir }) => volumeOf(dataDir)?.isAnonymous === false);
  const [sign] = SIGNS.find(([, name, value = /./]) => value.test(variables.peek(name) ?? "")) ?? ["official"];
  const named = images.find(({ name }) => name === sign)!;
  const candidates = [withData, withConfig, withVolume].find((some) => some.length > 0) ?? [named];
  return candidates.includes(named) ? named : candidates[0]!;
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
