/** The package works outside the clone, from a git URL as from `npm pack`. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { casesInTurn } from "../../harness/shard.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { commitAll, copySources } from "./sources.ts";

/** Each turns a folder with the sources into an argument of `npm install`. */
const WAYS = {
  async git(cwd: string): Promise<string> {
    return `git+${(await commitAll(cwd)).url}`;
  },

  async pack(cwd: string): Promise<string> {
    symlinkSync(inCheckout("node_modules"), join(cwd, "node_modules"));
    return join(cwd, (await execa("npm", ["pack", "--silent"], { cwd })).stdout);
  },
};

test.for(casesInTurn(["git", "pack"] as const))(
  "from %s, into a folder with a space: start, its printed commands and the client work",
  { timeout: 5 * HANG_MS },
  async (way) => {
    const place = temporaryDirectory();
    const sources = join(place, "sources");
    await copySources(sources);

    const cwd = join(place, "my project");
    mkdirSync(cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    await execa("npm", ["install", "--no-audit", "--allow-git=root", await WAYS[way](sources)], {
      cwd,
    });

    const [port] = await freePorts(1);
    const args = ["start", "--servers=1", `--client-port=${port}`];
    await using start = new InteractiveProgram(join(cwd, "node_modules/.bin/zoetrope"), args, {
      cwd,
    });
    const [, shell] = await start.waitFor(/^ +(.* cli -server (\S+))$/m);
    await execa("sh", ["-c", `${shell} create /greeting hello`], { cwd });

    const program = `import { connect } from "zoetrope";
      await using zk = connect("${shell!.split(" ").at(-1)}");
      console.log((await zk.get("/greeting")).value);`;
    const { stdout } = await execa("node", ["--input-type=module", "-e", program], { cwd });
    expect(stdout).toBe("hello");

    const [, page] = /Watch it: (\S+)/.exec(start.transcript)!;
    expect(await (await fetch(page!)).text()).toContain('id="chart-data"');

    start.signal("SIGINT");
    expect(await start.ended()).toBe(0);
  },
);
