/**
 * What runs in the site: the lab, the viewer of charts, two reports of fault runs and the history
 * of the bench. Each is the HTML file that our tools write. All but the viewer are shown in a
 * frame below the site's top bar.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { readHistory } from "../../bench/history/history.ts";
import { trendPage } from "../../bench/history/trend.tsx";
import { inCheckout } from "../../harness/checkout.ts";
import { CHART_DATA_FILE } from "../../harness/pages/viewer-document.tsx";
import { checkRun } from "../../linearizability/checker/check-run.ts";
import { openRun, reportPath } from "../../linearizability/history/run-folder.ts";
import { writeReport } from "../../linearizability/report/index.ts";
import { COMMITTED } from "../diagrams/files.ts";
import { viewerFiles } from "../diagrams/viewer-files.ts";
import { writeFolder } from "./generator.ts";
import { type Files, type Page, SiteError } from "./page.ts";
import { linkTo } from "./parts.ts";

const DEMOS = [
  {
    name: "lab",
    file: "app/lab.html",
    title: "The lab",
    text:
      "Disks, clocks and the network are simulated here, so you can stop the time. " +
      "[Other ways to watch servers](../watching.md).",
  },
  {
    name: "valid",
    file: "app/valid.html",
    title: "A valid fault run",
    text:
      "Three real servers ran under load while one leader was cut off and the next was killed. " +
      "The checker found no wrong response. [Make such a run](../fault-runs.md).",
  },
  {
    name: "violation",
    file: "app/violation.html",
    title: "A violation",
    text:
      "We planted a bug in these servers: one setData in ten ignores its version. The checker " +
      "was not told, and found it. [Make such a run](../fault-runs.md).",
  },
  {
    name: "bench",
    file: "app/bench.html",
    title: "The history of the bench",
    text:
      "Each run of the bench adds to a history. Here it measured three commits, and we planted " +
      "a slowdown in the second. See also [how we measure](../benchmarks.md), and " +
      "[the results beside Apache ZooKeeper](../evidence/benchmarks.md).",
  },
];

const pathOf = (name: string) => `docs/demo/${name}.md`;

/**
 * The viewer needs the whole window, and keeps its selection in the address. With a target,
 * VitePress does not take the link for one of its own pages.
 */
export const CHART_VIEWER = { link: "/app/charts/index.html", target: "_self" };

/** The entry of the top bar. */
export const DEMO_MENU = {
  text: "See it run",
  activeMatch: "^/demo/",
  items: [
    { text: "The chart viewer", ...CHART_VIEWER },
    ...DEMOS.map(({ name, title }) => ({ text: title, link: linkTo(pathOf(name)) })),
  ],
};

export const DEMO_PAGES: readonly Page[] = DEMOS.map(({ name, file, title, text }) => ({
  path: pathOf(name),
  frontMatter: { layout: "page", pageClass: "demo", footer: false },
  markdown: [
    `# ${title}`,
    `${text} [Use the whole window](../${file}).`,
    `<iframe src="../${file}" title="${title}"></iframe>`,
  ].join("\n\n"),
}));

/** The files that the frames show. */
export async function demoFiles(say: (step: string) => void): Promise<Files> {
  const files: Files = new Map();
  files.set("app/lab.html", readFileSync(inCheckout("build/web/lab.html")));
  files.set("app/bench.html", trendPage(readHistory(inCheckout("scripts/site/recorded/bench"))));

  // The build has laid out the charts already, and the pictures are committed.
  const chartData = JSON.parse(readFileSync(CHART_DATA_FILE, "utf8"));
  for (const [name, file] of await viewerFiles(chartData)) files.set(`app/charts/${name}`, file);
  for (const name of readdirSync(COMMITTED.directory).filter((it) => it.endsWith(".svg"))) {
    files.set(`app/charts/${name}`, readFileSync(join(COMMITTED.directory, name)));
  }

  say("checking two recorded fault runs");
  for (const verdict of ["valid", "violation"] as const) {
    files.set(`app/${verdict}.html`, await reportOf(verdict));
  }
  return files;
}

/**
 * Unpacks a recorded run into an empty folder and checks it again, so that the site and the README
 * show the report as today's checker writes it.
 */
export async function checkRecordedRun(verdict: "valid" | "violation", folder: string) {
  const archive = join("scripts/site/recorded", `${verdict}.tar.gz`);
  await execa("tar", ["-xzf", inCheckout(archive), "-C", folder]);

  const judgement = checkRun(openRun(folder));
  if (judgement.verdict !== verdict) {
    throw new SiteError(
      `The verdict on ${archive} is now "${judgement.verdict}". ` +
        "docs/testing.md says how to record it again.",
    );
  }
  return { judgement, report: await writeReport(judgement, reportPath(folder)) };
}

/** The page of that report. */
export async function reportOf(verdict: "valid" | "violation"): Promise<Uint8Array> {
  const { report } = await checkRecordedRun(verdict, writeFolder(verdict, new Map()));
  return readFileSync(report.page);
}
