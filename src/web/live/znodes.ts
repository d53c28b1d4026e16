/**
 * The state of the live page's znode browser, without its drawing: a client of the server, the open
 * parts of the tree, the selected node, and the results of a search. Watches keep the open and the
 * selected nodes up to date.
 */
import { connect, type Stat, type ZooKeeper, ZooKeeperError } from "../../client/index.ts";
import { remoteRuntime } from "./remote-runtime.ts";
import { type ShownValue, shownValue } from "./value.ts";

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
export interface Selected {
  readonly path: string;
  readonly stat: Stat;
  readonly value: ShownValue;
  /** Entries such as `world:anyone:cdrwa`. */
  readonly acl: readonly string[];
}

/** The maximum number of nodes that a search visits, and of results. */
const MAX_SEARCHED = 50_000;
const MAX_HITS = 200;
const MAX_CONCURRENT_READS = 64;

/** The components read its fields, and are redrawn through `onChange`. */
export class Znodes {
  readonly zk: ZooKeeper;

  /** The open nodes, by path. */
  readonly open = new Map<string, OpenNode>();

  selected: Selected | null = null;

  /** Why the last operation failed, or null. */
  problem: string | null = null;

  /** The paths that the search has found so far; null if there is no search. */
  hits: readonly string[] | null = null;

  readonly #onChange: () => void;

  /** Ends the watch on the selected node. */
  #selectionWatch = new AbortController();

  /** The number of the newest search. */
  #latestSearch = 0;

  /** @param url of the AdminServer */
  constructor(url: string, onChange: () => void) {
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
    this.problem = null;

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
      if (!signal.aborted) this.selected = { path, stat, value, acl };
    };

    void this.#watch(path, signal, read).then((problem) => {
      if (signal.aborted) return;

      this.selected = null;
      this.problem = problem;
      this.#onChange();
    });
  }

  /** Awaits an operation, stores its error as `problem`, and returns whether it has succeeded. */
  async act(operation: Promise<unknown>): Promise<boolean> {
    this.problem = await operation.then(() => null, errorText);
    this.#onChange();
    return this.problem === null;
  }

  /** Finds nodes whose path contains the text, breadth first. An empty text ends the search. */
  async search(text: string): Promise<void> {
    const search = ++this.#latestSearch;
    this.hits = text === "" ? null : [];
    this.#onChange();
    if (text === "") return;

    let queue = ["/"];
    let remainingReads = MAX_SEARCHED;
    const hits: string[] = [];
    while (queue.length > 0 && remainingReads > 0 && hits.length < MAX_HITS) {
      const parents = queue.splice(0, Math.min(MAX_CONCURRENT_READS, remainingReads));
      remainingReads -= parents.length;
      const childNames = await Promise.all(
        parents.map((path) => this.zk.getChildren(path).catch(() => [])),
      );

      // The user has changed the search text in the meantime.
      if (search !== this.#latestSearch) return;

      const children = parents.flatMap((path, index) =>
        [...(childNames[index] ?? [])].sort().map((name) => childOf(path, name)),
      );
      queue = queue.concat(children);

      const matches = children.filter((path) => path.toLowerCase().includes(text.toLowerCase()));
      hits.push(...matches.slice(0, MAX_HITS));
      this.hits = hits.slice(0, MAX_HITS);
      this.#onChange();
    }
  }

  #expand(path: string): void {
    const node: OpenNode = { children: null, problem: null, stop: new AbortController() };
    this.open.set(path, node);
    this.#onChange();

    const read = async (): Promise<void> => {
      node.children = [...(await this.zk.getChildren(path))].sort();
    };
    void this.#watch(path, node.stop.signal, read).then((problem) => {
      node.problem = problem;
      this.#onChange();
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
   * Calls `read` at once and after each change of the node, until the signal is aborted.
   *
   * @returns the message of the error that has ended it, if any
   */
  async #watch(
    path: string,
    signal: AbortSignal,
    read: () => Promise<void>,
  ): Promise<string | null> {
    try {
      for await (const _ of this.zk.watch(path, { signal })) {
        await read();
        this.#onChange();
      }
      return null;
    } catch (error) {
      return signal.aborted ? null : errorText(error);
    }
  }
}

/** The path of a node's child. */
export function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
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

function errorText(error: unknown): string {
  return error instanceof ZooKeeperError ? error.message : String(error);
}
