/** Finds volumes that the user has probably mounted for the data, but that will not receive it. */
import { resolve } from "node:path";
import type { Image } from "./image.ts";

/**
 * The folder that Docker, Podman, containerd or CRI-O makes for a VOLUME of the image at which the
 * user has mounted nothing. The next container gets a new one.
 */
const ANONYMOUS_VOLUME = /\/[0-9a-f]{64}(\/_data|\/userdata\/.*)?$/;

interface Mount {
  readonly path: string;
  readonly isOfUser: boolean;
}

/**
 * A sentence for each such volume.
 *
 * @param mountInfo the content of /proc/self/mountinfo
 * @param others the other variants of the image
 */
export function volumeWarnings(
  mountInfo: string,
  dataDir: string,
  others: readonly Pick<Image, "name" | "dataDir">[],
): string[] {
  const mounts = parseMounts(mountInfo);

  const innermost = mounts.findLast((mount) => contains(mount, dataDir));
  if (innermost?.isOfUser) return [];

  return mounts
    .filter(({ isOfUser }) => isOfUser)
    .flatMap((mount) => {
      const outside = `The data is in ${dataDir}, outside the volume at ${mount.path}`;
      const advice = `Mount a volume at ${dataDir}.`;
      if (contains(mount, dataDir)) {
        return `${outside}, because the image has a volume of its own there. ${advice}`;
      }

      const other = others.find((variant) => contains(mount, variant.dataDir));
      return other ? `${outside}, which the ${other.name} image would use. ${advice}` : [];
    });
}

/** The mounts, outer ones first. The format is described in proc_pid_mountinfo(5). */
function parseMounts(mountInfo: string): Mount[] {
  const mounts = mountInfo.split("\n").map((line) => {
    const [source = "", path = "/"] = line.split(" ").slice(3);
    const isOfUser = path !== "/" && !ANONYMOUS_VOLUME.test(source);
    return { path: path.replaceAll("\\040", " "), isOfUser };
  });
  return mounts.sort((a, b) => a.path.length - b.path.length);
}

function contains({ path }: Mount, directory: string): boolean {
  return `${resolve(directory)}/`.startsWith(`${path}/`);
}
