/** Prepares the files from which node.sh starts a Kubernetes node. */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { Engine } from "../deployments/engine.ts";
import { buildImages } from "../deployments/image.ts";

/** Unpacks Debian's containerd. Installing it would start a service on this machine. */
export async function unpackContainerd(directory: string): Promise<void> {
  const run = execa({ cwd: directory });

  await run`apt-get download containerd containernetworking-plugins`;
  for (const name of readdirSync(directory).filter((file) => file.endsWith(".deb"))) {
    await run`dpkg --extract ${name} debian`;
  }
}

/** Writes our image, and one that only holds a pod's namespaces, because there is no registry. */
export async function saveImages(directory: string): Promise<void> {
  const engine = new Engine(directory);
  const run = execa({ cwd: directory, env: engine.env });
  await buildImages(engine, []);

  mkdirSync(join(directory, "sandbox"));
  writeFileSync(
    join(directory, "sandbox/Containerfile"),
    'FROM localhost/base\nENTRYPOINT ["sleep", "infinity"]',
  );
  await run`unshare --mount buildah build --isolation=chroot --pull-never --tag=sandbox sandbox`;

  await run`unshare --mount buildah push sandbox docker-archive:sandbox.tar:sandbox:latest`;
  await run`unshare --mount buildah push zoetrope docker-archive:images.tar:zoetrope:latest`;
}
