import { expect, test } from "vitest";
import { readRepository, violations } from "./text.ts";

test("the repository follows the rules for its text", () => {
  const files = readRepository();
  expect(files.size).toBeGreaterThan(50);
  expect(violations(files)).toEqual([]);
});

const OTHERS = {
  "package.json": '{ "scripts": { "test": "", "check": "" } }',
  "src/host/disk.ts": "",
};
const found = (file: string, text: string) =>
  violations(new Map(Object.entries({ ...OTHERS, [file]: `\n${text}` })));

test.each([
  ["a.md", "See /home/someone/notes.", "/home/someone: an absolute path of some machine"],
  ["a.ts", "// TODO: later", "TODO: finish it or file an issue"],
  ["a.test.ts", 'test.todo("x");', "test.todo: finish it or file an issue"],
  [
    "a.ts",
    'peer.state.endsWith(".broadcast")',
    "peer.state.endsWith: the compiler cannot check a part of a state's name; " +
      "use hasTag or matches",
  ],
  ["a.md", "`npm run dance`", "dance: no such npm script"],
  ["a.md", "npm start.", "start: no such npm script"],
  ["a.md", "npm run check -- dance", "dance: no such check"],
  ["a.md", "In `src/storage`.", "src/storage: no such file"],
  ["a.md", "node build/src/disk.js", "build/src/disk.js: no such file"],
  ["a.ts", "f(); // See net.ts.", "net.ts: no such file"],
  ["a.ts", " * See net/disk.ts.", "net/disk.ts: no such file"],
  ["docs/a.md", "[the host](src/host)", "src/host: no such file"],
])("in %s, %s is reported", (file, text, problem) => {
  expect(found(file, text)).toEqual([`${file}:2 ${problem}`]);
});

test.each([
  ["a.md", "ls ./home/x and https://host/work/x.md"],
  ["a.md", "`npm test`, `npm run check -- --stage static`, `npm run check -- proof`"],
  ["docs/a.md", "[disk.ts](../src/host/disk.ts), src/host, `*.test.ts`"],
  ["a.ts", 'write("src/example.ts");'],
])("in %s, %s is allowed", (file, text) => {
  expect(found(file, text)).toEqual([]);
});
