/**
 * Zoetrope's counterpart of zkCli (ZooKeeperMain): a shell with a client and a history, which
 * executes command lines. It does no terminal I/O itself, so that both `zoetrope cli` and the web
 * pages can use it. The commands that work on nodes are in commands.ts.
 */
import { closestName } from "../../common/suggestion.ts";
import {
  BadVersion,
  type ClientOptions,
  type ClientPhase,
  connect,
  NodeExists,
  NoNode,
  NotEmpty,
  type WatchedEvent,
  type ZooKeeper,
} from "../index.ts";
import type { CommandScope } from "./command.ts";
import { COMMANDS } from "./commands.ts";
import { CliError, COMMAND_NOT_FOUND, parseArguments, splitLine } from "./line-syntax.ts";
import { errorText, eventText, jsonText } from "./output-format.ts";

/** Where a shell connects to, and how it prints. */
export interface ShellOptions {
  /** The connect string. */
  readonly server: string;
  /** The session timeout to ask for. */
  readonly timeoutMs: number;
  /** Whether to accept a server without a quorum. */
  readonly readOnly: boolean;
  /** TLS options, credentials, and the limit for replies. */
  readonly clientOptions?: Pick<ClientOptions, "tls" | "sasl" | "maxFrameBytes">;
  /** The servers' jute.maxbuffer. */
  readonly maxRequestBytes?: number;
  /** Whether to print only results, as one line of JSON each. */
  readonly json?: boolean;
  /** Whether the shell is interactive, rather than running a single command. */
  readonly interactive?: boolean;
  /** Writes to the standard output. The text has its own newlines. */
  readonly print: (text: string) => void;
  /** Writes to the error output. */
  readonly printError: (text: string) => void;
  /** For outputs whose reader may be slow. Without it, everything goes to `print` at once. */
  readonly streaming?: Pick<CommandScope, "printAll" | "untilPrinted" | "showProgress">;
  /** Wraps the printing of asynchronous output, such as a watch event while a prompt is shown. */
  readonly interrupting?: (print: () => void) => void;
}

/** The commands that the shell implements itself, with their usage. */
const OWN_COMMANDS: Readonly<Record<string, string>> = {
  connect: "host:port",
  exit: "",
  help: "[command]",
  history: "",
  printwatches: "on|off",
  quit: "",
  redo: "cmdno",
};

/** How the prompt shows each phase: by the names of the Java client (ZooKeeper.States). */
const STATE_NAMES: Readonly<Record<ClientPhase, string>> = {
  connecting: "CONNECTING",
  disconnected: "CONNECTING",
  connected: "CONNECTED",
  readOnly: "CONNECTEDREADONLY",
  closing: "CLOSED",
  closed: "CLOSED",
  expired: "CLOSED",
  authFailed: "AUTH_FAILED",
};

/** `history` shows this many commands before itself. */
const HISTORY_SHOWN = 10;

/** Errors about the state of a node. Scripts expect them, as in "create unless it exists". */
const EXPECTED_ERRORS = [NoNode, NodeExists, NotEmpty, BadVersion];

/** Executes commands with one client at a time. It begins to connect when it is created. */
export class Shell {
  readonly #options: ShellOptions;
  readonly #history: string[] = [];
  #zk: ZooKeeper;
  #server: string;
  #printWatches = true;

  /** Set to true by `quit`. */
  ended = false;

  /** Exit code of the last command. */
  exitCode = 0;

  /** Whether any command so far was rejected, or failed with other than `EXPECTED_ERRORS`. */
  hasFailed = false;

  constructor(options: ShellOptions) {
    this.#options = options;
    this.#server = options.server;
    this.#zk = this.#connect(options.server);
  }

  /** The names of all commands, sorted. */
  static get commandNames(): readonly string[] {
    return [...Object.keys(COMMANDS), ...Object.keys(OWN_COMMANDS)].sort();
  }

  /** The usage of all commands, one per line. */
  static get commandUsages(): string {
    return Shell.commandNames
      .map((name) => `\t${name} ${COMMANDS[name]?.usage ?? OWN_COMMANDS[name]}\n`)
      .join("");
  }

  /** What `help` prints. */
  static get usage(): string {
    return (
      "ZooKeeper -server host:port [-timeout ms] [-r] [-waitforconnection] " +
      `[-client-configuration file] cmd args\n${Shell.commandUsages}`
    );
  }

  /** The current client. The command `connect` replaces it. */
  get zk(): ZooKeeper {
    return this.#zk;
  }

  /** The prompt, such as `[zk: 127.0.0.1:2181(CONNECTED) 0] `. */
  get prompt(): string {
    return `[zk: ${this.#server}(${STATE_NAMES[this.#zk.state]}) ${this.#history.length}] `;
  }

  /** Executes a typed line and adds it to the history. Never rejects. */
  async line(line: string): Promise<void> {
    const isBlankOrComment = /^\s*(#|$)/.test(line);
    if (isBlankOrComment) return;

    // As in zkCli, `history` lists itself last, so the line is added before it runs.
    this.#history.push(line);
    await this.#reportOutcome(() => this.#dispatch(splitLine(line)));
  }

  /** Executes one command. Never rejects: errors are printed and set `exitCode`. */
  async run(words: readonly string[]): Promise<void> {
    await this.#reportOutcome(() => this.#dispatch(words));
  }

  async #reportOutcome(command: () => Promise<void>): Promise<void> {
    try {
      this.exitCode = 0;
      await command();
    } catch (error) {
      this.exitCode = error instanceof CliError ? error.exitCode : 1;
      this.hasFailed ||= !EXPECTED_ERRORS.some((kind) => error instanceof kind);
      this.#options.printError(`${errorText(error)}\n`);
    }
  }

  /** Ends the session without printing its last state. */
  async close(): Promise<void> {
    this.#printWatches = false;
    await this.#zk.close();
  }

  async #dispatch([name = "", ...args]: readonly string[]): Promise<void> {
    if (Object.hasOwn(OWN_COMMANDS, name)) return this.#runOwnCommand(name, args);

    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (command === undefined) {
      this.#options.printError(Shell.usage);
      throw commandNotFound(name);
    }

    if (!this.#isAlive()) {
      this.#options.print("Not connected\n");
      this.exitCode = 1;
      this.hasFailed = true;
      return;
    }

    const parsed = parseArguments(args, command.options);
    if (parsed.words.length < command.minWords) throw new CliError(`${name} ${command.usage}`);

    const [one, other] = [...(command.exclusive ?? "")].filter(parsed.has);
    if (other !== undefined) {
      throw new CliError(`-${one} cannot be combined with -${other}.\n${name} ${command.usage}`);
    }

    // zkCli ignores surplus words, so scripts have comments there. Other such words are mistakes.
    const { maxWords = Number.POSITIVE_INFINITY, commentFrom = maxWords } = command;
    const hasComment = parsed.words[commentFrom]?.startsWith("#") === true;
    const words = hasComment ? parsed.words.slice(0, commentFrom) : parsed.words;
    if (words.length > maxWords) {
      throw new CliError(
        `Too many arguments. Put quotes around one that contains spaces.\n${name} ${command.usage}`,
      );
    }

    await command.run(this.#scope(), { ...parsed, words });
  }

  /** Runs one of `OWN_COMMANDS`. */
  async #runOwnCommand(name: string, args: readonly string[]): Promise<void> {
    const { print } = this.#options;
    switch (name) {
      case "exit":
      case "quit":
        await this.#zk.close();
        this.ended = true;
        break;

      case "connect":
        if (this.#isAlive()) await this.#zk.close();
        this.#zk = this.#connect(args[0] ?? this.#server);
        break;

      case "help":
        print(args[0] === undefined ? Shell.usage : this.#help(args[0]));
        break;

      case "history": {
        const last = this.#history.length - 1;
        for (let i = Math.max(0, last - HISTORY_SHOWN); i <= last; i++) {
          print(`${i} - ${this.#history[i]}\n`);
        }
        break;
      }

      case "printwatches":
        if (args[0] === undefined) {
          print(`printwatches is ${this.#printWatches ? "on" : "off"}\n`);
        } else {
          this.#printWatches = args[0] === "on";
        }
        break;

      case "redo":
        await this.#redo(args[0]);
    }
  }

  /** Runs the command with this number again. It takes the place of `redo` in the history. */
  async #redo(number: string | undefined): Promise<void> {
    if (number === undefined) return;

    const redoIndex = this.#history.length - 1;
    const index = Number(number);
    const line = this.#history[index];
    if (!Number.isInteger(index) || index >= redoIndex || line === undefined) {
      throw new CliError("Command index out of range");
    }

    const words = splitLine(line);
    if (words[0] === "redo") throw new CliError("No redoing redos");

    this.#history[redoIndex] = line;
    await this.#dispatch(words);
  }

  #help(name: string): string {
    const usage = COMMANDS[name]?.usage ?? OWN_COMMANDS[name];
    if (usage === undefined) throw commandNotFound(name);
    return `${name} ${usage}\n`;
  }

  #connect(server: string): ZooKeeper {
    const { timeoutMs, readOnly, clientOptions } = this.#options;

    // As in zkCli, only a server can expire the session, and no new session follows by itself.
    const zk = connect(server, {
      sessionTimeoutMs: timeoutMs,
      renewSession: false,
      localExpiry: false,
      readOnly,
      ...clientOptions,
    });

    this.#server = server;
    zk.onState((state) => this.#printEvent({ type: "None", state, path: null }));
    return zk;
  }

  #printEvent(event: WatchedEvent): void {
    if (!this.#printWatches || this.#options.json === true) return;

    const print = (): void => this.#options.print(eventText(event));
    if (this.#options.interrupting === undefined) {
      print();
    } else {
      this.#options.interrupting(print);
    }
  }

  /** Whether the client is connected, or still tries to connect. */
  #isAlive(): boolean {
    return STATE_NAMES[this.#zk.state].startsWith("CONNECT");
  }

  #scope(): CommandScope {
    const { print, printError, json = false, interactive = false } = this.#options;
    return {
      zk: this.#zk,
      json,
      interactive,
      maxRequestBytes: this.#options.maxRequestBytes,
      show: (value, text) => print(json ? `${jsonText(value)}\n` : text()),
      watcher: (event) => {
        // The session itself reports its end once, so the watcher ignores that event.
        if (event.type !== "None") this.#printEvent(event);
      },
      print,
      printErrorLine: (line) => printError(`${line}\n`),
      async printAll(pieces) {
        // A page makes an element of each text, so pieces that are all there are joined.
        if (Symbol.iterator in pieces) return print([...pieces].join(""));

        for await (const piece of pieces) print(piece);
      },
      untilPrinted: async () => {},
      showProgress: () => {},
      ...this.#options.streaming,
    };
  }
}

/** zkCli's message, and a second line if a command has a similar name. */
function commandNotFound(name: string): CliError {
  const meant = closestName(name, Shell.commandNames);
  const hint = meant === undefined ? "" : `\nDid you mean ${meant}?`;
  return new CliError(`Command not found: Command not found ${name}${hint}`, COMMAND_NOT_FOUND);
}
