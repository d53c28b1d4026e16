/**
 * A command for operators. It computes a record, and each output format (four-letter word, JSON of
 * the AdminServer) is a function of that record. A `question` receives only the server's read-only
 * view; an `order` also receives the actions that change the server.
 */
import type { JsonObject } from "./json.ts";
import type { OperatedServer, ServerActions, ServerView } from "./view.ts";

/** Returns an argument by its name, as in `?traceMask=306`. */
export type Arguments = (name: string) => string | undefined;

/** The command cannot be executed; the message is Apache's. */
export class CommandError extends Error {
  override readonly name = "CommandError";
}

interface Renderings<R> {
  /**
   * Names at the AdminServer: the long one, which the answer contains, then the short ones. Without
   * names, there is only a four-letter word.
   */
  readonly names?: readonly string[];
  readonly json?: (record: R) => JsonObject;
  readonly word?: string;
  /**
   * A text that can be long is given in short pieces, between which the server may do other work.
   */
  readonly text?: (record: R) => string | Iterable<string>;
  /** Which formats are available while the server does not serve clients; by default none. */
  readonly whileNotServing?: "words" | "all";
}

export interface Question<R> extends Renderings<R> {
  readonly run: (view: ServerView, args: Arguments) => R;
}

export interface Order<R> extends Renderings<R> {
  readonly run: (acts: ServerActions, args: Arguments) => R;
}

/** A question or an order with any type of record. */
export interface Command {
  readonly changes: boolean;
  readonly names: readonly string[];
  readonly word: string | null;
  readonly whileNotServing: "words" | "all" | null;
  readonly text: (server: OperatedServer, args: Arguments) => string | Iterable<string>;
  readonly json: (server: OperatedServer, args: Arguments) => JsonObject;
}

export function question<R>(parts: Question<R>): Command {
  return command(parts, false, ({ view }, args) => parts.run(view, args));
}

export function order<R>(parts: Order<R>): Command {
  return command(parts, true, ({ acts }, args) => parts.run(acts, args));
}

function command<R>(
  { names = [], word, whileNotServing, text = () => "", json = () => ({}) }: Renderings<R>,
  changes: boolean,
  run: (server: OperatedServer, args: Arguments) => R,
): Command {
  return {
    changes,
    names,
    word: word ?? null,
    whileNotServing: whileNotServing ?? null,
    text: (server, args) => text(run(server, args)),
    json: (server, args) => json(run(server, args)),
  };
}
