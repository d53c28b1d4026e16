/** Builds deploy/Containerfile from the packed package with buildah, without a daemon and without the network. */
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, dirname, join } from "node:path";
import { execa, execaSync } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";

/** What the base image has, and what the Containerfile would add to it. */
const PROGRAMS =
  `node sh bash env cat sed grep tail tr ls cp rm ln mkdir chmod chown install readlink dirname basename id hostname
  sleep timeout nohup touch true setpriv useradd nc curl wget openssl ps`.split(/\s+/);

const works = (command: string, ...args: string[]) => !execaSync(command, args, { reject: false }).failed;
export const canRunContainers =
  works("sh", "-c", ["buildah", "ip", ...PROGRAMS].map((name) => `command -v ${name}`).join(" && ")) &&
  works("unshare", "--mount", "--net", "true");

export interface Image {
  readonly root: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
  readonly User?: string;
  readonly WorkingDir: string;
  readonly Volumes: Readonly<Record<string, unknown>>;
}

const TARGETS = ["official", "bitnami", "confluent", "stackable"] as const;
export type Target = (typeof TARGETS)[number];
export type Images = Readonly<Record<Target, Image>>;

/** All files of the build, and of the image, are below `directory`. */
export async function buildImages(directory: string): Promise<Images> {
  const storage = [
    "--root",
    join(directory, "storage"),
    "--runroot",
    join(directory, "run"),
    "--storage-driver",
    "vfs",
  ];
  const buildah = async (...args: string[]) => (await execa("buildah", [...storage, ...args])).stdout;
  await using registry = await serveDependencies();
  const base = await buildah("from", "scratch");
  await layOutBase(await buildah("mount", base));
  const path = "PATH=/usr/local/bin:/usr/sbin:/usr/bin";
  await buildah(
    "config",
    "--env",
    path,
    "--env",
    "npm_config_prefix=/usr/local",
    "--env",
    `npm_config_registry=${registry.url}`,
    base,
  );
  await buildah("commit", "--quiet", "--rm", base, "base");

  const context = join(directory, "context");
  cpSync(inCheckout("deploy"), join(context, "deploy"), { recursive: true });
  await execa("npm", ["pack", "--ignore-scripts", "--pack-destination", context], { cwd: inCheckout(".") });
  const options = ["--isolation", "chroot", "--pull-never", "--build-arg", "BASE=localhost/base"];
  const images = {} as Record<Target, Image>;
  for (const target of TARGETS) {
    await buildah(
      "build",
      ...options,
      "--target",
      target,
      "--tag",
      target,
      "--file",
      join(context, "deploy", "Containerfile"),
      context,
    );
    const root = await buildah("mount", await buildah("from", "--pull-never", target));
    const { config } = JSON.parse(await buildah("inspect", "--type", "image", target)).OCIv1;
    images[target] = { root, Entrypoint: [], Volumes: {}, WorkingDir: "/", ...config };
  }
  return images;
}

/** This machine's programs with their libraries. */
async function layOutBase(root: string): Promise<void> {
  const find = async (name: string) =>
    realpathSync(
      (
        await execa("sh", [
          "-c",
          `for d in $(echo $PATH | tr : ' '); do [ -x $d/${name} ] && echo $d/${name} && break; done`,
        ])
      ).stdout,
    );
  for (const folder of ["usr/bin", "usr/lib", "usr/lib64", "usr/local/bin", "etc", "tmp"])
    mkdirSync(join(root, folder), { recursive: true });
  for (const folder of ["bin", "lib", "lib64"]) symlinkSync(`usr/${folder}`, join(root, folder));
  await execa("chmod", ["1777", join(root, "tmp")]);
  for (const name of PROGRAMS) {
    const file = await find(name);
    cpSync(file, join(root, "usr/bin", name));
    for (const library of (await execa("ldd", [file], { reject: false })).stdout.match(/\/\S+/g) ?? []) {
      const copy = join(root, library.replace(/^(\/usr)?/, "/usr"));
      if (!existsSync(copy)) cpSync(library, copy, { dereference: true });
    }
  }
  cpSync(dirname(dirname(await find("npm"))), join(root, "usr/lib/npm"), { recursive: true });
  symlinkSync("../lib/npm/bin/npm-cli.js", join(root, "usr/bin/npm"));
  writeFileSync(join(root, "etc/passwd"), "root:x:0:0::/root:/bin/bash\n");
  writeFileSync(join(root, "etc/group"), "root:x:0:\n");
}

/** A registry of npm with the run-time dependencies that are installed here. */
async function serveDependencies(): Promise<{ readonly url: string } & AsyncDisposable> {
  const { stdout } = await execa("npm", ["ls", "--omit=dev", "--all", "--parseable"], {
    cwd: inCheckout("."),
    lines: true,
  });
  const folders = stdout.slice(1);
  const manifests = folders.map((folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8")));
  const server = createServer((request, response) => {
    const name = decodeURIComponent(request.url!.slice(1));
    const folder = folders[Number.parseInt(name, 10)];
    if (folder !== undefined) {
      const args = ["--create", "--exclude=node_modules", "--directory", dirname(folder), basename(folder)];
      return void execa("tar", args, { buffer: false }).stdout.pipe(response);
    }
    const versions = manifests.flatMap((it, at) =>
      it.name === name ? [[it.version, { ...it, dist: { tarball: `${url}/${at}.tgz` } }]] : [],
    );
    response.writeHead(versions.length > 0 ? 200 : 404, { "content-type": "application/json" });
    response.end(JSON.stringify({ name, versions: Object.fromEntries(versions) }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
