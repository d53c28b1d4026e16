/** V8's code cache of the bundled commands shortens starts. It must never influence what is executed. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";

const COMPILED = fileURLToPath(new URL("../../bin/compiled.js", import.meta.url));

let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "compiled-"));
  file = join(directory, "main.js");
  writeFileSync(join(directory, "other.js"), "exports.one = () => 1;");
  writeFileSync(file, 'const { one } = require("./other.js"); exports.answer = () => 40 + one();');
});

afterEach(() => rmSync(directory, { recursive: true }));

/** Runs in a separate process, like each start. `keep`: whether to write the code cache. */
function answer({ keep = false, flags = [] }: { keep?: boolean; flags?: readonly string[] } = {}): string {
  const script = `const { load, keepCompiledCode } = require(${JSON.stringify(COMPILED)});
    process.stdout.write(String(load(${JSON.stringify(file)}).answer()));
    if (${keep}) keepCompiledCode();`;
  return execFileSync(process.execPath, [...flags, "-e", script], { encoding: "utf8" });
}

test("a file runs without compiled code, and writes it if requested", () => {
  expect(answer()).toBe("41");
  expect(existsSync(`${file}.compiled`)).toBe(false);
  expect(answer({ keep: true })).toBe("41");
  expect(existsSync(`${file}.compiled`)).toBe(true);
  expect(answer()).toBe("41");
});

test("compiled code of another source is ignored, although V8 compares only the length", () => {
  answer({ keep: true });
  writeFileSync(file, readFileSync(file, "utf8").replace("40", "50"));
  expect(answer()).toBe("51");
});

test("compiled code that is damaged, truncated or made with other flags is ignored", () => {
  answer({ keep: true });
  const whole = readFileSync(`${file}.compiled`);
  for (const length of [0, 5, 8, whole.length - 1]) {
    writeFileSync(`${file}.compiled`, whole.subarray(0, length));
    expect(answer(), `${length} bytes`).toBe("41");
  }
  const damaged = Buffer.from(whole);
  damaged[whole.length >> 1]! ^= 1;
  writeFileSync(`${file}.compiled`, damaged);
  expect(answer()).toBe("41");
  writeFileSync(`${file}.compiled`, whole);
  expect(answer({ flags: ["--max-semi-space-size=2"] })).toBe("41");
});

test("compiled code of another Node.js is not given to V8, which would accept it", () => {
  answer({ keep: true });
  const isUsedBy = (version: string): string => {
    const script = `Object.defineProperty(process, "version", { value: "${version}" });
      const vm = require("node:vm");
      vm.Script = class extends vm.Script {
        constructor(source, options) { super(source, options); process.stdout.write(String(!!options.cachedData)); }
      };
      require(${JSON.stringify(COMPILED)}).load(${JSON.stringify(join(directory, "other.js"))});`;
    return execFileSync(process.execPath, ["-e", script], { encoding: "utf8" });
  };
  expect([isUsedBy(process.version), isUsedBy("v20.0.0")]).toEqual(["true", "false"]);
});
