/**
 * Executes random scripts on our server and a running Apache ZooKeeper: all clients must receive
 * the same after every step, including all fields of each Stat. A failure prints its seed:
 * `TEST_SEED=… npx vitest run test/differential/random`.
 */
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, test } from "vitest";
import { HANG_MS } from "../../harness/processes/until.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { Dialogue, type Pair, REFERENCES, type Sides, startSides } from "./dialogue.ts";
import { CLIENTS, type Step, scripts } from "./random-steps.ts";

const SEED = Number(process.env["TEST_SEED"] ?? 8421);
const SCRIPTS = Number(process.env["DIFFERENTIAL_SCRIPTS"] ?? 300);
const STEPS = 40;

for (const reference of REFERENCES) {
  describe.skipIf(reference.lacks !== "")(
    `random scripts on us and on ${reference.version}${reference.lacks}`,
    () => {
      let sides: Sides;

      beforeAll(async () => {
        // Only answers are compared, so the disk does not matter.
        sides = await startSides(reference, ["forceSync=no"]);
      });

      afterAll(() => sides?.apache[Symbol.asyncDispose]());

      test(`${SCRIPTS} scripts`, { timeout: 2 * HANG_MS + SCRIPTS * 200 }, async () => {
        let roots = 0;
        const same = fc.property(scripts(STEPS, reference.isOld), (script) =>
          play(sides, `/r${roots++}`, script),
        );
        await fc.assert(same, { seed: SEED, numRuns: SCRIPTS, endOnFailure: true });
      });
    },
  );
}

/**
 * Compares what every client hears after every step. `root`: a path that no earlier script has
 * used.
 */
async function play(sides: Sides, root: string, script: readonly Step[]): Promise<void> {
  const dialogue = new Dialogue(sides);
  const clients: Pair[] = [];
  for (let i = 0; i < CLIENTS; i++) clients.push(await dialogue.connect());
  const [first] = clients as [Pair, ...Pair[]];
  await first.ask(op.create(root));
  for (const step of script) await perform(dialogue, clients, step, root);
  for (const client of clients) await client.leave();
}

async function perform(
  dialogue: Dialogue,
  clients: Pair[],
  step: Step,
  root: string,
): Promise<void> {
  const client = clients[step.client] as Pair;

  switch (step.kind) {
    case "ask":
      await client.ask(step.request(root), { eventOrder: true });
      // Rejected credentials and forbidden requests end a connection, which was compared with the
      // answer.
      if (await client.closes()) clients[step.client] = await dialogue.connect();
      break;
    case "exists": {
      const path = `${root}${step.path}`;
      if (!dialogue.isOld || (await mayRead(client, path))) {
        await client.ask(op.exists(path, step.watch), { eventOrder: true });
      }
      break;
    }
    case "reconnect": {
      const back = await dialogue.open();
      client.drop();
      await back.connect({ of: client });
      clients[step.client] = back;
      // Only Apache reports missed events of other nodes.
      const watched: string[] = [];
      for (const below of step.watched) {
        if (await mayRead(back, `${root}${below}`)) watched.push(`${root}${below}`);
      }
      await back.askEach((base) => op.setWatches(base, watched, watched, watched));
      break;
    }
    case "close":
      await client.ask(op.closeSession, { eventOrder: true });
      clients[step.client] = await dialogue.connect();
  }

  for (const other of clients)
    if (other !== client) await other.compareReplies({ eventOrder: true });
}

async function mayRead(client: Pair, path: string): Promise<boolean> {
  const answers = await client.ask(op.getData(path), { eventOrder: true });
  return answers.at(-1)?.err !== ErrorCode.NOAUTH;
}
