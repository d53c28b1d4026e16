/**
 * Leads the conversation of one library with the servers of one deployment, and times each step.
 * README.md says what a conversation program does in these steps.
 */

import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { within } from "../../harness/processes/until.ts";
import { connect, OPEN_ACL, Perms } from "../../src/client/index.ts";
import { openProxy } from "../clients/proxy.ts";
import type { Feature } from "./deployments.ts";
import type { Program } from "./libraries.ts";
import { SASL_USER, type Servers } from "./servers.ts";

/**
 * A client that stalls typically goes on after its next ping. With the programs' session timeout of
 * 30 s, that is after 10 s. The limit is below that, and far above what a step needs.
 */
export const STEP_LIMIT_MS = 8000;

/** The start of a program is not a step: it says nothing about the server. */
const START_LIMIT_MS = 60_000;

const STEPS_BEFORE_CUT = ["connect", "watches", "pipeline", "large-values", "multi", "set-watch"];
const STEPS_AFTER_CUT = ["reconnection", "lock", "close"];

/** How many of a program's last characters are shown if a step fails. */
const SHOWN_OUTPUT = 1500;

/** One library in one deployment. */
export interface Cell {
  /** The library's name. */
  readonly name: string;

  readonly program: Program;
  readonly features: readonly Feature[];
}

export class FailedStep extends Error {
  readonly step: string;

  constructor(step: string, why: string, transcript: string) {
    super(`The step "${step}" ${why}. The program's output:\n${transcript.slice(-SHOWN_OUTPUT)}`);
    this.step = step;
  }
}

/**
 * Runs all steps that need a quorum.
 * @throws FailedStep
 */
export async function converse(cell: Cell, servers: Servers): Promise<void> {
  // With SASL, only a client that has really logged in may use its home node.
  const usesSasl = cell.features.includes("SASL");
  const acl = usesSasl ? [{ perms: Perms.ALL, scheme: "sasl", id: SASL_USER.username }] : OPEN_ACL;
  const home = `/${cell.name}/home`;
  await using other = connect(servers.entry.address, usesSasl ? { sasl: SASL_USER } : {});
  await other.create(`/${cell.name}`);
  await other.create(home, "home", { acl });

  await using proxy = await openProxy(addressFor(cell, servers));
  await using program = await start(cell, servers, proxy.address);
  for (const step of STEPS_BEFORE_CUT) await runStep(program, step);

  // The watched node changes while the client is away.
  const heal = proxy.cut();
  await other.setData(`${home}/watched`, "changed");
  heal();

  for (const step of STEPS_AFTER_CUT) await runStep(program, step);
}

/**
 * Runs the step for a server that has lost its quorum.
 * @throws FailedStep
 */
export async function converseReadOnly(cell: Cell, servers: Servers): Promise<void> {
  await using program = await start(cell, servers, addressFor(cell, servers));
  await runStep(program, "read-only");
}

function addressFor({ features }: Cell, servers: Servers): string {
  return features.includes("TLS") ? servers.tlsAddress : servers.entry.address;
}

async function start(cell: Cell, servers: Servers, address: string): Promise<InteractiveProgram> {
  const { command, args = [], env } = cell.program;
  const flag = (feature: Feature) => (cell.features.includes(feature) ? "yes" : "no");
  const hasChroot = cell.features.includes("chroot");

  const program = new InteractiveProgram(command, args, {
    timeoutMs: START_LIMIT_MS,
    env: {
      ...env,
      MATRIX_SERVER: hasChroot ? `${address}/${cell.name}` : address,
      MATRIX_HOME: hasChroot ? "/home" : `/${cell.name}/home`,
      MATRIX_SECRETS: servers.secrets,
      MATRIX_TLS: flag("TLS"),
      MATRIX_SASL: flag("SASL"),
      MATRIX_READ_ONLY: flag("read-only mode"),
    },
  });

  try {
    await program.waitFor(/^ready$/m);
  } catch {
    await program[Symbol.asyncDispose]();
    throw new FailedStep("start", "failed", program.transcript);
  }
  return program;
}

async function runStep(program: InteractiveProgram, step: string): Promise<void> {
  // A program ends if it gets a wrong answer.
  const outcome = program.say(step, new RegExp(`^ok ${step}$`, "m")).then(
    () => null,
    () => "failed",
  );
  const late = `is late: it has not finished after ${STEP_LIMIT_MS / 1000} s`;

  const why = await within(STEP_LIMIT_MS, step, outcome).catch(() => late);
  if (why !== null) throw new FailedStep(step, why, program.transcript);
}
