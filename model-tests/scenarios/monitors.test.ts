/**
 * Every four-letter word gets its whole answer, however its monitor and the server's turns are
 * timed, and whatever becomes of the server's role meanwhile.
 */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { testSeeds } from "../../harness/shard.ts";
import { CLIENT_PORT } from "../../src/testing/ensemble-config.ts";
import { Random } from "../../src/testing/random.ts";

const FIRST_SEED = Number(process.env["TEST_SEED"] ?? 1);

/** For each word, how a complete answer ends. */
const ENDS = {
  ruok: /^imok$/,
  srvr: /(Node count: \d+\n(Proposal.*\n)?|serving requests\n)$/,
  dirs: /(logdir_size: \d+|serving requests)\n$/,
};
const WORDS = ["ruok", "srvr", "dirs"] as const;

/** Sends a word soon after connecting. Most monitors then close their side, as `nc -N` does. */
function ask(ensemble: ScenarioEnsemble, server: string, word: string): Promise<string> {
  const { network, clock, random } = ensemble;

  return new Promise((resolve) => {
    let answer = "";
    const send = (): void => {
      stream.write(Buffer.from(word));
      if (random.chance(0.8)) stream.halfClose?.();
    };
    const stream = network.connect(`${server}:${CLIENT_PORT}`, {
      host: "monitor",
      connected: () => clock.after(random.below(50), send),
      data: (chunk) => {
        answer += chunk;
      },
      closed: () => resolve(answer),
    });
  });
}

test.each(testSeeds(8, FIRST_SEED))("every word is answered (TEST_SEED=%i)", async (seed) => {
  const random = new Random(seed);
  let stopwatchMs = 0;
  const ensemble = new ScenarioEnsemble({
    seed,
    servers: 3,
    config: "4lw.commands.whitelist=*\nmaxClientCnxns=0",
    turnMs: () => (random.chance(0.3) ? random.below(100) : 0),
    stopwatch: () => {
      stopwatchMs += random.below(5);
      return stopwatchMs;
    },
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 60_000);

  // The monitored server loses its quorum, and later finds it again.
  const monitored = random.pick(ensemble.servers);
  for (const other of ensemble.servers.filter((server) => server !== monitored)) {
    ensemble.clock.after(1000, () => other.crash({ losesPower: false }));
    ensemble.clock.after(5000, () => other.start());
  }

  const questions = [];
  for (let round = 0; round < 300; round++) {
    for (let monitors = random.below(5); monitors > 0; monitors--) {
      const word = random.pick(WORDS);
      questions.push({ word, answer: ask(ensemble, monitored.name, word) });
    }
    await ensemble.run(25);
  }

  for (const { word, answer } of questions) expect(await ensemble.get(answer)).toMatch(ENDS[word]);
  expect(ensemble.complaints()).toEqual([]);
});
