/**
 * `npm run check -- kubernetes`: the Helm chart on a real kubelet, while clients write. It needs
 * root, Debian, and the programs that `.ci/run --nightly` installs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { saveImages, unpackContainerd } from "./files.ts";
import { SCENARIOS } from "./scenarios.ts";

const NAMES = Object.keys(SCENARIOS);
const NAMESPACES = ["--pid", "--net", "--mount-proc", "--uts", "--ipc", "--kill-child"];

const command = commandLine(
  "npm run check -- kubernetes",
  `Starts a Kubernetes node in namespaces of its own, and upgrades, scales and resizes releases of
  the Helm chart while clients write. No write and no session may be lost.`,
).argument("[scenarios...]", `${NAMES.join(", ")} (default: all)`);

await runTool(command, async (chosen) => {
  const unknown = chosen.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new UsageError(`There is no scenario ${unknown}.`);

  const directory = mkdtempSync(join(tmpdir(), "zoetrope-node-"));
  try {
    await unpackContainerd(directory);
    await saveImages(directory);

    const node = inCheckout("test/kubernetes/node.sh");
    const inside = [process.execPath, inCheckout("test/kubernetes/inside-main.ts")];
    const { failed } = await execa(
      "unshare",
      [...NAMESPACES, node, ...inside, ...(chosen.length > 0 ? chosen : NAMES)],
      { cwd: directory, stdio: "inherit", reject: false, killSignal: "SIGKILL" },
    );
    return failed ? 1 : 0;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
