/**
 * The report on an invalid foreign history, whose explanation by a few operations must be true for
 * the whole history.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Random } from "../../../src/testing/random.ts";
import { checkForeign, type Foreign, searchOf } from "../../checker/foreign/check-foreign.ts";
import type { ForeignOperation, Value } from "../../checker/foreign/events.ts";
import type { ModelName } from "../../checker/foreign/read-events.ts";
import { assertValidReport } from "../report-format.ts";
import { writeForeignReport } from "./index.ts";
import { smallestOf } from "./smallest.ts";

const REGISTER = `0 :invoke :write 3
0 :ok :write 3
1 :invoke :read nil
1 :ok :read 3
2 :invoke :write 4
0 :invoke :write 5
0 :ok :write 5
1 :invoke :cas [5 6]
1 :ok :cas [5 6]
3 :invoke :read nil
3 :ok :read 3
2 :ok :write 4`;

const STORE = ["[a]", "[b]", "[</script>]"]
  .flatMap((text, process) => [
    `{:process ${process}, :type :invoke, :f :append, :key "k", :value "${text}"}`,
    `{:process ${process}, :type :ok, :f :append, :key "k", :value "${text}"}`,
  ])
  .concat(`{:process 7, :type :invoke, :f :get, :key "k", :value nil}`)
  .concat(`{:process 7, :type :ok, :f :get, :key "k", :value "[a][</script>]"}`)
  .join("\n");

async function report(text: string, kind: Foreign) {
  const folder = mkdtempSync(join(tmpdir(), "foreign-"));
  try {
    const file = join(folder, "history");
    writeFileSync(file, text);
    const { broken, ...verdict } = checkForeign(text, kind.model, kind.format);
    const { page, narrative } = await writeForeignReport(file, kind, {
      ...verdict,
      broken: broken!,
    });
    const files = readdirSync(`${file}.report`).sort();
    const read = (name: string): string => readFileSync(join(`${file}.report`, name), "utf8");
    const smallest = read(`smallest.${kind.format}`);
    const data = JSON.parse(read("report.json")) as {
      explanation: { expected: string; smallest: { is: string }[] };
    };
    assertValidReport(data);
    return { page: readFileSync(page, "utf8"), narrative, files, smallest, data };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("a read of nil after a write is a violation, and the report says why Knossos accepts it", async () => {
  const kind = { model: "register", format: "jepsen" } as const;
  const lost = await report(
    "0 :invoke :write 3\n0 :ok :write 3\n1 :invoke :read nil\n1 :ok :read nil",
    kind,
  );

  expect(lost.narrative.join("\n")).toContain("Knossos accepts a read of nil in any state");
  expect(lost.page).toContain("Knossos accepts");
  expect((await report(REGISTER, kind)).page).not.toContain("Knossos accepts");
});

test("the page shows a value's invisible characters as escapes", async () => {
  const history = STORE.replaceAll("[b]", "[a\u202e\u200b\u{e0041}]");
  const { page } = await report(history, { model: "kv", format: "edn" });

  expect(page).toContain(String.raw`a\u202e\u200b\udb40\udc41`);
  expect(page).not.toMatch(/\p{Cf}/u);
});

test("a stale read of a register is reported with the actual and the expected value", async () => {
  const kind = { model: "register", format: "jepsen" } as const;
  const { page, narrative, files, smallest, data } = await report(REGISTER, kind);

  expect(files).toEqual(["index.html", "narrative.txt", "report.json", "smallest.jepsen"]);
  expect(page).toContain("Violation of linearizability: the register");
  expect(page).toContain(`class="bar ok culprit"`);
  expect(narrative.length).toBeLessThanOrEqual(10);
  expect(narrative.join("\n")).toMatch(
    /10–11 {2}process 3 {2}read → 3 {2}← this response is impossible/,
  );

  expect(data.explanation.smallest.map(({ is }) => is)).toEqual([
    "process 0: write 3 → ok (line 1)",
    "process 0: write 5 → ok (line 6)",
    "process 3: read → 3 (line 10)",
  ]);
  expect(data.explanation.expected).toBe("read → 5");

  expect(checkForeign(smallest, kind.model, kind.format)).toMatchObject({
    verdict: "violation",
    operations: 3,
  });
});

test("for a value of several appends, only the wrong part is reported", async () => {
  const kind = { model: "kv", format: "edn" } as const;
  const { page, smallest, data } = await report(STORE, kind);

  expect(data.explanation.smallest.map(({ is }) => is)).toEqual([
    `process 1: append "[b]" → ok (line 3)`,
    `process 7: get → "" (line 7)`,
  ]);
  expect(checkForeign(smallest, kind.model, kind.format)).toMatchObject({
    verdict: "violation",
    operations: 2,
  });

  // The script and its licences name addresses, but load nothing: see test/pages/report.test.ts.
  expect(page.split("<script>")[0]).not.toMatch(/(src|href)=(?!"data:)|https?:|@import|url\((?!#)/);
  expect(page.match(/<\/script>/g)).toHaveLength(1);
});

/** If a part of a valid history were rejected, explanations would be unreliable. */
test.each(["register", "kv"] as const)("no part of a valid history is rejected: %s", (model) => {
  const firstSeed = Number(process.env["TEST_SEED"] ?? 1);

  for (let seed = firstSeed; seed < firstSeed + 200; seed++) {
    const operations = legalHistory(seed, model);
    expect(searchOf(operations, model).run(20_000)).toBe("valid");
    expect(smallestOf(operations, model), `seed ${seed}`).toHaveLength(operations.length);
  }
});

/**
 * Operations take effect one after the other, each between its call and its end; lost ones at any
 * later time, or never.
 */
function legalHistory(seed: number, model: ModelName): ForeignOperation[] {
  const random = new Random(seed);
  const operations: ForeignOperation[] = [];
  let state: Value = model === "register" ? null : "";

  const add = (
    moment: number,
    f: string,
    asked: Value,
    outcome: ForeignOperation["outcome"],
    answer: Value,
  ): void => {
    const call = moment - random.next() * 4;
    const end = outcome === "info" ? Number.POSITIVE_INFINITY : moment + random.next() * 4;
    const process = String(operations.length);

    operations.push({
      process,
      f,
      key: "",
      argument: asked,
      outcome,
      answer,
      call,
      end,
      line: 1,
      endLine: 2,
    });
  };

  for (let moment = 0; moment < 8; moment++) {
    const isLost = random.chance(0.3);
    const outcome = isLost ? "info" : "ok";
    const happens = !isLost || random.chance(0.5);
    const text = random.chance(0.5) ? `[${moment}]` : random.pick(["a", "ab", "b", ""]);
    const from = random.below(3);
    const to = random.below(3);

    switch (
      random.pick(
        model === "register" ? ["read", "write", "cas", "cas"] : ["get", "put", "append", "append"],
      )
    ) {
      case "read":
        add(moment, "read", null, "ok", state);
        break;
      case "get":
        add(moment, "get", null, "ok", state);
        break;
      case "write":
        add(moment, "write", to, outcome, null);
        if (happens) state = to;
        break;
      case "put":
        add(moment, "put", text, outcome, null);
        if (happens) state = text;
        break;
      case "append":
        add(moment, "append", text, outcome, null);
        if (happens) state = `${String(state)}${text}`;
        break;
      default:
        if (isLost || state === from) add(moment, "cas", [from, to], outcome, [from, to]);
        if (happens && state === from) state = to;
    }
  }
  return operations.sort((a, b) => a.call - b.call);
}
