/**
 * The data of the znode browser: the open parts of the tree, kept up to date by watches, and the
 * selected node.
 */
import { connect, type Stat, type ZooKeeper, ZooKeeperError } from "../../client/index.ts";
import { worldAt } from "./remote-runtime.ts";
import { type ShownValue, shownValue } from "./value.ts";

export interface OpenNode {
  /** Sorted names; null until they are known. */
  children: readonly string[] | null;
  problem: string | null;
  readonly stop: AbortController;
}

export interface Selected {
  readonly path: string;
  readonly stat: Stat;
  readonly value: ShownValue;
  /** `world:anyone:cdrwa` */
  readonly acl: readonly string[];
}

/** The maximum number of nodes that a search visits, and of results. */
const MAX_SEARCHED = 50_000;
const MAX_HITS = 200;
const ASKED_AT_ONCE = 64;

export class Znodes {
  readonly open = new Map<string, OpenNode>();
  readonly zk: ZooKeeper;
  selected: Selected | null = null;
  /** Why the last operation failed, or null. */
  problem: string | null = null;
  hits: readonly string[] | null = null;
  readonly #changed: () => void;
  #watching = new AbortController();
  #searches = 0;

  /** @param url of the AdminServer */
  constructor(url: string, changed: () => void) {
    this.#changed = changed;
    this.zk = connect("page", { runtime: worldAt(url) });
    this.zk.onState(changed);
    this.toggle("/");
  }

  close(): void {
    this.#watching.abort();
    for (const { stop } of this.open.values()) stop.abort();
    void this.zk.close();
  }

  toggle(path: string): void {
    const known = this.open.get(path);
    if (known !== undefined) {
      for (const [below, { stop }] of this.open) {
        if (below !== path && !isBelow(below, path)) continue;
        stop.abort();
        this.open.delete(below);
      }
      return this.#changed();
    }
    const node: OpenNode = { children: null, problem: null, stop: new AbortController() };
    this.open.set(path, node);
    this.#changed();
    void this.#follow(path, node.stop.signal, async () => {
      node.children = [...(await this.zk.getChildren(path))].sort();
    }).then((problem) => {
      node.problem = problem;
      this.#changed();
    });
  }

  select(path: string): void {
    this.#watching.abort();
    this.#watching = new AbortController();
    this.problem = null;
    const { signal } = this.#watching;
    void this.#follow(path, signal, async () => {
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
    }).then((problem) => {
      if (signal.aborted) return;
      this.selected = null;
      this.problem = problem;
      this.#changed();
    });
  }

  /** Runs an operation and stores its error. */
  async act(operation: Promise<unknown>): Promise<boolean> {
    this.problem = await operation.then(() => null, sentence);
    this.#changed();
    return this.problem === null;
  }

  /** Finds nodes whose path contains the text, level by level. */
  async search(text: string): Promise<void> {
    const search = ++this.#searches;
    this.hits = text === "" ? null : [];
    this.#changed();
    if (text === "") return;
    let level = ["/"];
    let left = MAX_SEARCHED;
    const hits: string[] = [];
    while (level.length > 0 && left > 0 && hits.length < MAX_HITS) {
      const asked = level.splice(0, Math.min(ASKED_AT_ONCE, left));
      left -= asked.length;
      const lists = await Promise.all(
        asked.map((path) => this.zk.getChildren(path).catch(() => [])),
      );
      // The user has changed the search text in the meantime.
      if (search !== this.#searches) return;
      const found = asked.flatMap((path, index) =>
        [...(lists[index] ?? [])].sort().map((name) => childOf(path, name)),
      );
      hits.push(...found.filter((path) => path.toLowerCase().includes(text.toLowerCase())));
      level = level.concat(found);
      this.hits = hits.slice(0, MAX_HITS);
      this.#changed();
    }
  }

  /**
   * Reads immediately and after each change, until the signal is aborted.
   * @returns an error message
   */
  async #follow(
    path: string,
    signal: AbortSignal,
    read: () => Promise<void>,
  ): Promise<string | null> {
    try {
      for await (const _ of this.zk.watch(path, { signal })) {
        await read();
        this.#changed();
      }
      return null;
    } catch (error) {
      return signal.aborted ? null : sentence(error);
    }
  }
}

export function childOf(path: string, name: string): string {
  return path === "/" ? `/${name}` : `${path}/${name}`;
}

function isBelow(path: string, ancestor: string): boolean {
  return path.startsWith(ancestor === "/" ? "/" : `${ancestor}/`);
}

const LETTERS = [..."rwcda"];

/** `cdrwa`, as in zkCli. */
function permissions(perms: number): string {
  const set = LETTERS.filter((_, bit) => (perms & (1 << bit)) !== 0);
  return [..."cdrwa"].filter((letter) => set.includes(letter)).join("");
}

function sentence(error: unknown): string {
  return error instanceof ZooKeeperError ? error.message : String(error);
}
