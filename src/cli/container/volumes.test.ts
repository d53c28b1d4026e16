/** Which mounts cause a warning. The check `deployments` tries some of them in real containers. */
import { expect, test } from "vitest";
import { volumeWarnings } from "./volumes.ts";

const ANONYMOUS = `/var/lib/docker/volumes/${"ab".repeat(32)}/_data`;
const NAMED = "/var/lib/docker/volumes/zk/_data";
const WHOLE_DISK = "/";

/** @param mounts the source of each mount point */
function warnings(dataDir: string, mounts: Readonly<Record<string, string>>): string {
  const lines = Object.entries({ "/": "/", ...mounts }).map(
    ([path, source]) => `36 35 98:0 ${source} ${path} rw - ext4 /dev/sda rw\n`,
  );
  const bitnami = { name: "bitnami", dataDir: "/bitnami/zookeeper/data" } as const;
  return volumeWarnings(lines.join(""), dataDir, [bitnami]).join("\n");
}

test.for([
  ["/data/zk", { "/data": ANONYMOUS, "/data/zk": NAMED }],
  ["/data/zk/", { "/data/zk": WHOLE_DISK, "/data": ANONYMOUS }],
  ["/data/zk/files", { "/data": ANONYMOUS, "/data/zk": NAMED }],
  ["/data/zk", { "/data": NAMED, "/data/zk": NAMED }],
  ["/data", { "/data": NAMED, "/bitnami": NAMED }],
  ["/my data", { "/my\\040data": NAMED, "/bitnami": NAMED }],
  ["/data", { "/data": ANONYMOUS, "/conf": NAMED }],
] as const)("data in %s causes no warning with the mounts %j", ([dataDir, mounts]) => {
  expect(warnings(dataDir, mounts)).toBe("");
});

test("a volume that the image's own volume hides causes a warning", () => {
  expect(warnings("/zk/data", { "/zk": NAMED, "/zk/data": ANONYMOUS })).toContain(
    "outside the volume at /zk, because",
  );
});

test("a volume for another variant causes a warning", () => {
  expect(warnings("/data", { "/data": ANONYMOUS, "/bitnami": NAMED })).toContain(
    "outside the volume at /bitnami, which the bitnami image would use",
  );
});
