/**
 * Builds the container images for the deployment tests: deploy/Containerfile with the packed
 * package, using buildah. It needs neither a daemon nor the network, because the base image is made
 * of this machine's programs, and a local registry serves the npm dependencies.
 */

import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, dirname, join } from "node:path";
import { execa, execaSync } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import type { Engine } from "./engine.ts";

/** What the base image has, and what the Containerfile would add to it. */
const PROGRAMS =
  `node sh bash env cat sed grep tail tr ls cp rm ln mkdir chmod chown install readlink dirname
  basename id hostname sleep timeout nohup touch true setpriv useradd nc curl wget openssl
  ps flock mktemp`.split(/\s+/);

const works = (command: string, ...args: string[]) =>
  !execaSync(command, args, { reject: false }).failed;

/** Whether this machine has the programs and the privileges that the tests need. */
export const canRunContainers =
  works(
    "sh",
    "-c",
    ["buildah", "podman", "crun", "docker-compose", "iptables", "ip", ...PROGRAMS]
      .map((name) => `command -v ${name}`)
      .join(" && "),
  ) && works("unshare", "--mount", "--net", "true");

const TARGETS = ["official", "bitnami", "confluent", "stackable"] as const;
export type Target = (typeof TARGETS)[number];

/** Gives the engine `zoetrope:TARGET`, and `zoetrope` for the default target. */
export async function buildImages(
  { directory, env }: Engine,
  targets: readonly Target[] = TARGETS,
): Promise<void> {
  const build = (...args: string[]) =>
    execa(
      "unshare",
      ["--mount", "buildah", "build", "--isolation=chroot", "--pull-never", ...args],
      {
        env,
        cwd: directory,
      },
    );

  await using registry = await serveDependencies();
  await layOutBase(join(directory, "base/root"));
  writeFileSync(
    join(directory, "base/Containerfile"),
    "FROM scratch\nCOPY root /\nENV PATH=/usr/local/bin:/usr/sbin:/usr/bin " +
      `npm_config_prefix=/usr/local npm_config_registry=${registry.url}`,
  );
  await build("--tag=base", "base");

  const context = join(directory, "context");
  cpSync(inCheckout("deploy"), join(context, "deploy"), { recursive: true });
  await execa("npm", ["pack", "--ignore-scripts", "--pack-destination", context], {
    cwd: inCheckout("."),
  });

  for (const options of [
    ["--tag=zoetrope"],
    ...targets.map((target) => [`--target=${target}`, `--tag=zoetrope:${target}`]),
  ]) {
    await build(
      ...options,
      "--layers",
      "--build-arg=BASE=localhost/base",
      "--file=context/deploy/Containerfile",
      context,
    );
  }
}

/** Fills `root` with the base image's files: this machine's programs with their libraries. */
async function layOutBase(root: string): Promise<void> {
  const find = async (name: string) =>
    realpathSync(
      (
        await execa("sh", [
          "-c",
          "for d in $(echo $PATH | tr : ' '); " +
            `do [ -x $d/${name} ] && echo $d/${name} && break; done`,
        ])
      ).stdout,
    );

  for (const folder of ["usr/bin", "usr/lib", "usr/lib64", "usr/local/bin", "etc", "tmp"]) {
    mkdirSync(join(root, folder), { recursive: true });
  }
  for (const folder of ["bin", "lib", "lib64"]) symlinkSync(`usr/${folder}`, join(root, folder));
  await execa("chmod", ["1777", join(root, "tmp")]);

  for (const name of PROGRAMS) {
    const file = await find(name);
    cpSync(file, join(root, "usr/bin", name));

    const { stdout: linked } = await execa("ldd", [file], { reject: false });
    for (const library of linked.match(/\/\S+/g) ?? []) {
      // The image has no ld.so.conf, so its loader searches only the standard folders.
      const isStandard = /^(\/usr)?\/lib(64)?\//.test(library);
      const copy = isStandard
        ? join(root, library.replace(/^(\/usr)?/, "/usr"))
        : join(root, "usr/lib", basename(library));
      if (!existsSync(copy)) cpSync(library, copy, { dereference: true });
    }
  }

  cpSync(dirname(dirname(await find("npm"))), join(root, "usr/lib/npm"), { recursive: true });
  symlinkSync("../lib/npm/bin/npm-cli.js", join(root, "usr/bin/npm"));
  writeFileSync(join(root, "etc/passwd"), "root:x:0:0::/root:/bin/bash\n");
  writeFileSync(join(root, "etc/group"), "root:x:0:\n");
}

/** Starts an npm registry that serves the run-time dependencies which are installed here. */
async function serveDependencies(): Promise<{ readonly url: string } & AsyncDisposable> {
  const { stdout } = await execa("npm", ["ls", "--omit=dev", "--all", "--parseable"], {
    cwd: inCheckout("."),
    lines: true,
  });
  const folders = stdout.slice(1);
  const manifests = folders.map((folder) =>
    JSON.parse(readFileSync(join(folder, "package.json"), "utf8")),
  );

  const server = createServer((request, response) => {
    const name = decodeURIComponent(request.url!.slice(1));

    // A request is either for a tarball, whose name is an index into `folders`, or for a package.
    const folder = folders[Number.parseInt(name, 10)];
    if (folder !== undefined) {
      const args = [
        "--create",
        "--exclude=node_modules",
        "--directory",
        dirname(folder),
        basename(folder),
      ];
      execa("tar", args, { buffer: false }).stdout.pipe(response);
      return;
    }

    const versions = manifests.flatMap((manifest, at) =>
      manifest.name === name
        ? [[manifest.version, { ...manifest, dist: { tarball: `${url}/${at}.tgz` } }]]
        : [],
    );
    response.writeHead(versions.length > 0 ? 200 : 404, { "content-type": "application/json" });
    response.end(JSON.stringify({ name, versions: Object.fromEntries(versions) }));
  });

  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
