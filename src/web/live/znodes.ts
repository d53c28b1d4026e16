/**
 * The state of the live page's znode browser, without its drawing: a client of the server, the open
 * parts of the tree, the selected node, and the results of a search. Watches keep the open and the
 * selected nodes up to date.
 */
import { connect, type ZooKeeper } from "../../client/index.ts";
import { messageOf } from "../../common/errors.ts";
import type { Drafts, Stored } from "./drafts.ts";
import { remoteRuntime } from "./remote-runtime.ts";
import { shownValue } from "./value.ts";
import { visibleName } from "./visible-name.ts";
import { SEARCHING, type SearchResult, searchPaths } from "./znode-search.ts";

/** A node whose children are shown. */
export interface OpenNode {
  /** Sorted names; null until they are known. */
  children: readonly string[] | null;
  /** Why the children cannot be read, or null. */
  problem: string | null;
  /** Ends the watch on the node. */
  readonly stop: AbortController;
}

/** The node whose details are shown. */
export interface Selected extends Stored {
  readonly path: string;
  /** Entries such as `world:anyone:cdrwa`. */
  readonly acl: readonly string[];
}

/** No watch reports a new ACL, or a new node that this client may not read. */
const REREAD_MS = 3000;

/** The components read its fields, and are redrawn through `onChange`. */
export class Znodes {
  readonly zk: ZooKeeper;
  readonly drafts: Drafts;

  /** The open nodes, by path. */
  readonly open = new Map<string, OpenNode>();

  /** The path of the selected node, its details, and why they cannot be read. */
  selectedPath: string | null = null;
  selected: Selected | null = null;
  selectionProblem: string | null = null;

  /** Why the last operation failed, or null. */
  problem: string | null = null;

  /** What the last operation has done, if nothing else shows it. */
  notice: string | null = null;

  /** Whether a write is under way. Another one must wait, so that a double click does no harm. */
  isWriting = false;

  /** null if there is no search. */
  found: SearchResult | null = null;
  searchedAtMs = 0;

  readonly #onChange: () => void;

  /** Ends the watch on the selected node. */
  #selectionWatch = new AbortController();

  /** The number of the newest search. */
  #latestSearch = 0;

  /** @param url of the AdminServer */
  constructor(url: string, drafts: Drafts, onChange: () => void) {
    this.drafts = drafts;
    this.#onChange = onChange;
    this.zk = connect("page", { runtime: remoteRuntime(url) });
    this.zk.onState(onChange);
    this.toggle("/");
  }

  close(): void {
    this.#selectionWatch.abort();
    for (const { stop } of this.open.values()) stop.abort();
    void this.zk.close();
  }

  /** Opens a node, or closes it and everything below it. */
  toggle(path: string): void {
    if (this.open.has(path)) {
      this.#collapse(path);
    } else {
      this.#expand(path);
    }
  }

  /** Shows the details of a node, and keeps them up to date until another one is selected. */
  select(path: string): void {
    this.#selectionWatch.abort();
    this.#selectionWatch = new AbortController();
    const { signal } = this.#selectionWatch;
    if (path !== this.selectedPath) this.selected = null;
    this.selectedPath = path;
    this.selectionProblem = null;
    this.problem = null;
    this.notice = null;
    this.#onChange();

    const read = async (): Promise<void> => {
      const [{ data, stat }, acl] = await Promise.all([
        this.zk.getData(path),
        this.zk.getAcl(path).then(
          (result) =>
            result.acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${permissions(perms)}`),
          () => ["may not be read"],
        ),
      ]);
      const value = await shownValue(data);
      if (signal.aborted) return;

      this.selected = { path, stat, value, acl };
      this.drafts.settle(path, this.selected);
    };

    void this.#watch(path, signal, read, (problem) => {
      this.selectionProblem = problem;
      if (problem !== null) this.selected = null;
    });
  }

  /** Adds credentials of the scheme `digest`, and reads again what may now be readable. */
  async authenticate(credentials: string): Promise<void> {
    if (!(await this.#act(this.zk.addAuth("digest", credentials)))) return;

    for (const [path, { problem }] of [...this.open]) {
      if (problem !== null) this.#expand(path);
    }
    if (this.selectionProblem !== null) this.select(this.selectedPath!);
  }

  type(path: string, text: string, shown: Stored): void {
    this.drafts.type(path, text, shown);
    this.#onChange();
  }

  discard(path: string): void {
    this.drafts.discard(path);
    this.problem = null;
    this.#onChange();
  }

  /** Stores the draft of a node in place of the value `replaced`, and of no other. */
  async save(path: string, replaced: Stored): Promise<void> {
    await this.#write(async () => {
      await this.drafts.save(path, async (text) => {
        await this.#requireUnchanged(path, replaced);
        return this.zk.setData(path, text, replaced.stat.version);
      });
    });

    if (this.selected?.path === path) this.drafts.settle(path, this.selected);
    this.#onChange();
  }

  /** Returns whether it has succeeded. */
  create(path: string): Promise<boolean> {
    return this.#write(() => this.zk.create(path, ""));
  }

  /** Deletes a node, if it is still as the user has seen it. */
  async delete(seen: Selected): Promise<void> {
    const { path, stat } = seen;
    await this.#write(async () => {
      await this.#requireUnchanged(path, seen);
      await this.zk.delete(path, stat.version);

      this.drafts.discard(path);
      this.#collapse(path);
      this.notice = `${visibleName(path)} was deleted.`;
      if (path !== this.selectedPath) return;

      this.#selectionWatch.abort();
      this.selectedPath = null;
      this.selected = null;
      this.selectionProblem = null;
    });
  }

  /** Finds nodes whose path contains the text. An empty text ends the search. */
  async search(text: string): Promise<void> {
    const search = ++this.#latestSearch;
    this.found = text === "" ? null : { hits: [], note: SEARCHING };
    this.searchedAtMs = Date.now();
    this.#onChange();
    if (text === "") return;

    for await (const found of searchPaths(this.zk, text)) {
      // The user has changed the search text in the meantime.
      if (search !== this.#latestSearch) return;

      this.found = found;
      this.#onChange();
    }
  }

  /**
   * A znode that is created again begins with version 0, so a write's condition cannot tell it from
   * its predecessor. Only one that is replaced between this check and the write escapes.
   */
  async #requireUnchanged(path: string, seen: Stored): Promise<void> {
    await this.zk.sync(path);
    const stat = await this.zk.exists(path);
    if (stat?.mzxid === seen.stat.mzxid && stat.czxid === seen.stat.czxid) return;

    throw new Error(
      `Nothing was done, because somebody has changed ${visibleName(path)} meanwhile.`,
    );
  }

  async #write(operation: () => Promise<unknown>): Promise<boolean> {
    if (this.isWriting) return false;

    this.isWriting = true;
    this.notice = null;
    const ended = operation().finally(() => {
      this.isWriting = false;
    });
    this.#onChange();
    return await this.#act(ended);
  }

  /** Awaits an operation, stores its error as `problem`, and returns whether it has succeeded. */
  async #act(operation: Promise<unknown>): Promise<boolean> {
    this.problem = await operation.then(() => null, messageOf);
    this.#onChange();
    return this.problem === null;
  }

  #expand(path: string): void {
    this.open.get(path)?.stop.abort();
    const node: OpenNode = { children: null, problem: null, stop: new AbortController() };
    this.open.set(path, node);
    this.#onChange();

    const read = async (): Promise<void> => {
      node.children = [...(await this.zk.getChildren(path))].sort();
    };
    void this.#watch(path, node.stop.signal, read, (problem) => {
      node.problem = problem;
      if (problem !== null) node.children = null;
    });
  }

  #collapse(path: string): void {
    for (const [openPath, { stop }] of this.open) {
      if (openPath === path || isBelow(openPath, path)) {
        stop.abort();
        this.open.delete(openPath);
      }
    }
    this.#onChange();
  }

  /**
   * Calls `read` at once and after each change of the node, until the signal is aborted. It goes on
   * after an error, since a deleted node may be created again.
   *
   * @param settled gets the message of the error after each attempt, or null
   */
  async #watch(
    path: string,
    signal: AbortSignal,
    read: () => Promise<void>,
    settled: (problem: string | null) => void,
  ): Promise<void> {
    const report = (problem: string | null): void => {
      if (signal.aborted) return;
      settled(problem);
      this.#onChange();
    };

    let attempt: Promise<void> | null = null;
    let hasFailed = false;
    const tryToRead = async (): Promise<void> => {
      const problem = await read().then(() => null, messageOf);
      hasFailed = problem !== null;
      attempt = null;
      report(problem);
    };

    const timer = setInterval(() => {
      if (hasFailed || signal === this.#selectionWatch.signal) attempt ??= tryToRead();
    }, REREAD_MS);
    signal.addEventListener("abort", () => clearInterval(timer));

    try {
      for await (const _ of this.zk.watch(path, { signal })) {
        await attempt;
        attempt = tryToRead();
        await attempt;
      }
    } catch (error) {
      report(messageOf(error));
    }
  }
}

function isBelow(path: string, ancestor: string): boolean {
  return path.startsWith(ancestor === "/" ? "/" : `${ancestor}/`);
}

/** The letter of each permission, from the lowest bit up. */
const PERMISSION_LETTERS = [..."rwcda"];

/** The permissions in the order of zkCli: `cdrwa`. */
function permissions(perms: number): string {
  const granted = PERMISSION_LETTERS.filter((_, bit) => (perms & (1 << bit)) !== 0);
  return [..."cdrwa"].filter((letter) => granted.includes(letter)).join("");
}
