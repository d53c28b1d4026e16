/** Plays a random script on two servers, and compares what every client hears after every act. */
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import * as op from "../../src/testing/support/raw-requests.ts";
import { Dialogue, type Pair } from "./dialogue.ts";
import type { Peer } from "./peers.ts";
import { type Act, CLIENTS } from "./random-steps.ts";

/** @param root a path that no earlier script has used */
export async function play(peers: readonly Peer[], root: string, script: readonly Act[]): Promise<void> {
  const dialogue = new Dialogue(peers);
  const clients: Pair[] = [];
  for (let i = 0; i < CLIENTS; i++) clients.push(await dialogue.connect());
  const [first] = clients as [Pair, ...Pair[]];
  await first.ask(op.create(root));
  for (const act of script) await perform(dialogue, clients, act, root);
  for (const client of clients) await client.leave();
}

async function perform(dialogue: Dialogue, clients: Pair[], act: Act, root: string): Promise<void> {
  const client = clients[act.client] as Pair;
  switch (act.act) {
    case "ask":
      await client.ask(act.request(root), { eventOrder: true });
      // Rejected credentials and forbidden requests end a connection, which was compared with the answer.
      if (await client.closes()) clients[act.client] = await dialogue.connect();
      break;
    case "exists": {
      const path = `${root}${act.path}`;
      if (await mayRead(client, path)) await client.ask(op.exists(path, act.watch), { eventOrder: true });
      break;
    }
    case "reconnect": {
      const back = await dialogue.open();
      client.drop();
      await back.connect({ of: client });
      clients[act.client] = back;
      // Only Apache reports missed events of other nodes.
      const watched: string[] = [];
      for (const below of act.watched) if (await mayRead(back, `${root}${below}`)) watched.push(`${root}${below}`);
      await back.askEach((base) => op.setWatches(base, watched, watched, watched));
      break;
    }
    case "close":
      await client.ask([OpCode.closeSession, () => {}], { eventOrder: true });
      clients[act.client] = await dialogue.connect();
  }
  for (const other of clients) if (other !== client) await other.hear({ eventOrder: true });
}

async function mayRead(client: Pair, path: string): Promise<boolean> {
  const answers = await client.ask(op.getData(path), { eventOrder: true });
  return answers.at(-1)?.err !== ErrorCode.NOAUTH;
}
