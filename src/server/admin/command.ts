/**
 * How a command for operators, such as `srvr` or `mntr`, is defined. A command has up to two output
 * formats: text, when it is sent as a four-letter word to the client port, and JSON, when it is
 * requested from the AdminServer over HTTP.
 *
 * The command's `run` computes a record, and each format is a function of that record:
 *
 *     const dirs = query({
 *       names: ["dirs"],
 *       word: "dirs",
 *       showsFilesIn: ["text", "json"],
 *       run: ({ host }) => host.dataFiles().dataDirBytes,
 *       text: (bytes) => `datadir_size: ${bytes}\n`,
 *       json: (bytes) => ({ datadir_size: bytes }),
 *     });
 *
 * A `query` receives only the server's read-only view. A `mutation` receives the actions that
 * change the server.
 */
import type { JsonObject } from "./json.ts";
import type { OperatedServer, ServerActions, ServerView } from "./view.ts";

/** Returns an argument by its name, as in `?traceMask=306`. */
export type Arguments = (name: string) => string | undefined;

/** The command cannot be executed; the message is Apache's. */
export class CommandError extends Error {
  override readonly name = "CommandError";
}

type Format = "text" | "json";

/** The names and output formats of a command whose record has the type R. */
interface Renderings<R> {
  /**
   * Names at the AdminServer: the long one, which the answer contains, then the short ones. Without
   * names, there is only a four-letter word.
   */
  readonly names?: readonly string[];

  /** The members of the JSON answer, apart from `command` and `error`. */
  readonly json?: (record: R) => JsonObject;

  /** The four-letter word. Without it, the command exists only at the AdminServer. */
  readonly word?: string;

  /**
   * The answer to the four-letter word. A text that can be long is given in short pieces, between
   * which the server may do other work.
   */
  readonly text?: (record: R) => string | Iterable<string>;

  /**
   * Which formats are available while the server does not serve clients, for example during an
   * election: only the four-letter word, or both. By default neither is.
   */
  readonly whileNotServing?: "words" | "all";

  /** The formats that show something of `host.dataFiles()`. Only these wait for a new listing. */
  readonly showsFilesIn?: readonly Format[];

  /** Whether the answer has paths of znodes, which the AdminServer does not show to everybody. */
  readonly showsPaths?: true;
}

/** The definition of a command that only reads. */
export interface Query<R> extends Renderings<R> {
  readonly run: (view: ServerView, args: Arguments) => R;
}

/** The definition of a command that changes the server. */
export interface Mutation<R> extends Renderings<R> {
  readonly run: (actions: ServerActions, args: Arguments) => R;
}

/** A query or a mutation, ready to be run. `text` and `json` each run it and format its record. */
export interface Command {
  readonly names: readonly string[];
  readonly word: string | null;
  readonly whileNotServing: "words" | "all" | null;
  readonly showsFilesIn: readonly Format[];
  readonly showsPaths: boolean;
  readonly text: (server: OperatedServer, args: Arguments) => string | Iterable<string>;
  readonly json: (server: OperatedServer, args: Arguments) => JsonObject;
}

/** Defines a command that only reads. */
export function query<R>(definition: Query<R>): Command {
  return bindFormats(definition, ({ view }, args) => definition.run(view, args));
}

/** Defines a command that changes the server. */
export function mutation<R>(definition: Mutation<R>): Command {
  return bindFormats(definition, ({ actions }, args) => definition.run(actions, args));
}

/** Joins `run` with each format, so that commands with different records fit into one list. */
function bindFormats<R>(
  renderings: Renderings<R>,
  run: (server: OperatedServer, args: Arguments) => R,
): Command {
  const { names = [], word, whileNotServing, text = () => "", json = () => ({}) } = renderings;

  return {
    names,
    word: word ?? null,
    whileNotServing: whileNotServing ?? null,
    showsFilesIn: renderings.showsFilesIn ?? [],
    showsPaths: renderings.showsPaths ?? false,
    text: (server, args) => text(run(server, args)),
    json: (server, args) => json(run(server, args)),
  };
}
