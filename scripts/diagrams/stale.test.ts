import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { fixtures } from "../../model-tests/conformance/compiled-charts/fixtures.ts";
import { isWithin, nameOf } from "../../src/web/viewer/chart-data.ts";
import { drawnChart } from "./chart-model.ts";
import { NO_COVERAGE } from "./coverage.ts";
import { COMMITTED, type DrawnFiles, drawnFiles } from "./files.ts";
import { place } from "./layout.ts";
import { findFlaws } from "./legible.ts";
import { FONT_SIZE, NBSP } from "./text.ts";
import { VIEWS } from "./views.ts";
import { zabPicture } from "./zab/picture-element.ts";

const REMEDY = "docs/charts is stale: run `npm run diagrams` and commit what it draws";

let drawn: DrawnFiles;
beforeAll(async () => {
  drawn = await drawnFiles();
});

test("docs/charts is up to date", () => {
  const committed = [...drawn.files].filter(([name]) => COMMITTED.files.test(name));
  expect(readdirSync(COMMITTED.directory).sort(), REMEDY).toEqual(
    committed.map(([name]) => name).sort(),
  );
  const stale = committed.filter(
    ([name, text]) => readFileSync(join(COMMITTED.directory, name), "utf8") !== text,
  );
  expect(
    stale.map(([name]) => name),
    REMEDY,
  ).toEqual([]);
});

test("every attribute in an XML file has a value", () => {
  for (const [name, text] of drawn.files) {
    if (/\.(svg|scxml)$/.test(name)) {
      expect(text, name).not.toMatch(/<\w+( [\w-]+="[^"]*")* [\w-]+[ >]/);
    }
  }
});

describe("figures are legible: text fits, nothing overlaps, no line runs through words", () => {
  test.for(VIEWS)("$name", ({ name }) => {
    for (const placed of [...drawn.layouts.get(name)!, drawn.details.get(name)!]) {
      expect(findFlaws(placed)).toEqual([]);
    }
  });

  test("the legend", () => {
    expect(findFlaws(drawn.details.get("how-to-read")!)).toEqual([]);
  });

  test.for(fixtures)("$machine.id", async ({ machine }) => {
    expect(findFlaws(await place(drawnChart(machine, {}), NO_COVERAGE))).toEqual([]);
  });

  test("no text is smaller than 12 px", () => {
    expect(Math.min(...Object.values(FONT_SIZE))).toBeGreaterThanOrEqual(12);
  });
});

test.for(VIEWS.filter(({ role }) => role !== ""))(
  "the overview of the $name has all states of the role, and its phases in order",
  (view) => {
    const { states } = drawn.layouts.get(view.name)![0]!;
    expect(states.filter(({ state }) => state.isClosed)).toEqual([]);
    const phases = ["discovery", "synchronization", "broadcast"].map(
      (phase) => states.find(({ state }) => state.path === `${view.role}.${phase}`)!,
    );
    const follow = (at: "x" | "y", size: "width" | "height") =>
      phases
        .slice(1)
        .every((phase, index) => phase[at] > phases[index]![at] + phases[index]![size]);
    const isInOrder = follow("x", "width") || follow("y", "height");
    expect(isInOrder, "the phases go from left to right, or from top to bottom").toBe(true);
  },
);

test.for(VIEWS)(
  "an arrow of $name begins at its transition's state, or at a closed box with the name of that state",
  ({ name }) => {
    for (const placed of drawn.layouts.get(name)!) {
      for (const { edge, points, label, way, isShort } of placed.edges) {
        if (edge === undefined) continue;

        // What applies anywhere in a box begins at a marker inside it.
        const box = placed.states.find((it) => it.state.path === edge.from);
        const isOfOpenBox = box === undefined || box.state.children.length > 0;
        if (isOfOpenBox && (isShort || isWithin(edge.to, edge.from))) continue;

        const { x, y, width, height, state } = box!;
        const [start] = points as [{ x: number; y: number }];
        const outside = Math.max(
          x - start.x,
          start.x - x - width,
          y - start.y,
          start.y - y - height,
        );
        expect(Math.abs(outside), `${edge.from} → ${edge.to}`).toBeLessThan(1);

        const words = label!.content.blocks[0]!.rows.flatMap(({ line }) =>
          line.spans.map(({ text }) => text),
        ).join(" ");
        const ofBox = edge.transitions.filter(({ key }) => isWithin(edge.from, key.split(" ")[0]!));
        for (const { key, trigger } of edge.transitions) {
          const source = key.split(" ")[0]!;
          if (ofBox.some((it) => it.key === key || (it.trigger === trigger && it.guard === ""))) {
            continue;
          }
          const named = new RegExp(`\\(from\\s[^)]*\\b${nameOf(source)}\\b`);
          expect(words, key).toMatch(way === "givingUp" ? /not\sshown/ : named);
          expect(state.children, key).toEqual([]);
        }
      }
    }
  },
);

test("the overviews of leader and follower show the broadcast, and the way back to the election", () => {
  const expected = {
    leader: ["send PROPOSAL", "[quorumHasLogged]", "COMMIT"],
    follower: ["PROPOSAL", "send ACK", "COMMIT"],
  };
  for (const [name, words] of Object.entries(expected)) {
    for (const word of [...words, "SETTLED"]) {
      expect(drawn.files.get(`${name}.svg`)?.replaceAll(NBSP, " ")).toContain(word);
    }
  }
});

test("the Zab picture needs no reduction on a phone, and the README shows it there", () => {
  // What a page leaves of a screen of 360 px.
  const roomPx = 300;
  const [, width] = /viewBox="0 0 (\d+)/.exec(drawn.files.get("zab.svg")!)!;
  expect(Number(width)).toBeLessThanOrEqual(roomPx);
  expect(readFileSync(inCheckout("README.md"), "utf8")).toContain(zabPicture("docs/charts/"));
});

test("an illegible figure is detected", () => {
  const placed = drawn.details.get("how-to-read")!;
  const moved = (path: string, by: object) => ({
    ...placed,
    states: placed.states.map((it) => (it.state.path === path ? { ...it, ...by } : it)),
  });
  const end = placed.states.find(({ state }) => state.path === "end");

  expect(findFlaws(moved("beginning", { x: end?.x, y: end?.y }))).toContain(
    "beginning overlaps end",
  );
  expect(findFlaws(moved("beginning", { width: 50 }))).toContain(
    "the text of beginning is wider than its box",
  );
  expect(findFlaws(moved("nested.serving", { x: 0 }))).toContain(
    "nested.serving leaves the box around it, or covers its heading",
  );
  expect(findFlaws(moved("end", { y: 0, height: 600 })).join()).toContain(
    "beginning → nested runs through end",
  );
});
