import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../../harness/temporary-directory.ts";
import { loadConfig } from "./load-config.ts";

/** A folder for a zoo.cfg and its data directories. */
function site() {
  const root = temporaryDirectory();
  const file = join(root, "zoo.cfg");

  return {
    root,
    addData(name: string, encoding: BufferEncoding = "utf8"): void {
      mkdirSync(Buffer.from(`${root}/${name}/version-2`, encoding), { recursive: true });
      writeFileSync(Buffer.from(`${root}/${name}/version-2/log.1`, encoding), "");
    },
    load(lines: string, encoding: BufferEncoding = "utf8") {
      writeFileSync(file, `clientPort=2181\n${lines.replaceAll("ROOT", root)}\n`, encoding);
      return loadConfig(file);
    },
  };
}

test.for([
  ["données", "utf8", "donnÃ©es", "utf8"],
  ["données", "utf8", "donn??es", "utf8"],
  ["données", "utf8", "donn\ufffdes", "utf8"],
  ["données", "latin1", "données", "utf8"],
  ["données", "latin1", "données", "latin1"],
  ["données", "latin1", "donn?es", "utf8"],
  ["donn\\u00e9es", "utf8", "donn?es", "utf8"],
  ["voilà", "utf8", "voilÃ\u00a0", "utf8"],
  ["数据/zk", "utf8", "??????/zk", "utf8"],
  ["data\u00a0", "utf8", "data", "utf8"],
] as const)(
  "%s in a %s file is refused if there is data in %s (%s)",
  ([written, fileEncoding, existing, nameEncoding]) => {
    const { addData, load } = site();
    addData(existing, nameEncoding);

    expect(() => load(`dataDir=ROOT/${written}`, fileEncoding)).toThrow("but there is data in");
    expect(() => load(`dataDir=ROOT/a\ndataLogDir=ROOT/${written}`, fileEncoding)).toThrow(
      "dataLogDir is",
    );
  },
);

test.each(["ROOT/data # the new disk", '"ROOT/data"'])(
  "%s is refused if there is data in the bare path",
  (written) => {
    const { root, addData, load } = site();
    addData("data");
    expect(() => load(`dataDir=${written}`)).toThrow(`there is data in ${root}/data,`);
  },
);

test("data in two readings of the path is refused, unless one is a link to the other", () => {
  const two = site();
  two.addData("données");
  two.addData("donnÃ©es");
  expect(() => two.load("dataDir=ROOT/données")).toThrow("but there is data in");

  const linked = site();
  linked.addData("donnÃ©es");
  symlinkSync("donnÃ©es", join(linked.root, "données"));
  expect(linked.load("dataDir=ROOT/données").config.dataDir).toBe(`${linked.root}/données`);
});

test.for([
  ["utf8", "données"],
  ["latin1", "donn\ufffdes"],
] as const)("the directory that Zoetrope created for a %s file is used", ([encoding, name]) => {
  const { root, addData, load } = site();
  addData(name);
  expect(load("dataDir=ROOT/données", encoding).config.dataDir).toBe(`${root}/${name}`);
});

test("a new directory needs a path in UTF-8, and escapes make Apache read the same path", () => {
  const { root, load } = site();
  const escaped = `${root}/donn\\u00e9es`;

  expect(() => load("dataDir=ROOT/données", "latin1")).toThrow(`Write it as ${escaped}`);
  expect(load("dataDir=ROOT/données").warnings).toEqual([expect.stringContaining(escaped)]);
  expect(load(`dataDir=${escaped}`)).toMatchObject({
    config: { dataDir: `${root}/données` },
    warnings: [],
  });
});

test("a comment in Latin-1 does no harm", () => {
  const { root, load } = site();
  expect(load("# données à côté\ndataDir=ROOT/data", "latin1")).toMatchObject({
    config: { dataDir: `${root}/data` },
    warnings: [],
  });
});
