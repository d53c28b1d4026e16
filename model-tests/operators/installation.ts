/**
 * The servers that an operator looks after, together with the truth about their files. Procedures
 * (procedures.ts) act on it. After each episode, `bringUp` starts the members, has the oracle judge
 * them, and follows the advice of every server that refuses, until all serve again.
 */
import { ConnectionLoss, type ZooKeeper } from "../../src/client/index.ts";
import { Random } from "../../src/testing/random.ts";
import { describe, EMPTY, Histories, type History, includes, upTo } from "./history.ts";
import {
  type Content,
  checkRestoredMajority,
  judge,
  NOTHING,
  type Observation,
  Violation,
} from "./oracle.ts";
import type { Answer, Commands, CopiedFile, Host, Members, Site } from "./site.ts";

/** A backup of any kind. */
export interface Copy {
  readonly files: readonly CopiedFile[];
  readonly content: Content;
  /** How it was made. Only `restore` can use the files of `zoetrope backup`. */
  readonly by: "cp" | "tar" | "volume snapshots" | "zoetrope backup";
}

/** How an episode has ended. */
export interface Outcome {
  readonly tree: string;
  /** Whether all members have served without any further step of the operator. */
  readonly isUnaided: boolean;
}

export const STANDALONE: Members = { voters: [], observers: [] };

/** The advice in a server's log: the last command that follows "run:". */
const ADVICE = /run: (zoetrope (?:rejoin|force-new-ensemble|cut --after \w+) \S+|rm -f \S+ \S+)/g;

/** Each round of advice brings at least one server back, and a salvage may come first. */
const MAX_ROUNDS_OF_ADVICE = 4;

/** `lastCommitted` lags by less than this. */
const MARK_LAG_MS = 250;

const CLIENT_TIMEOUT_MS = 4000;

/** How often the operator looks at servers that are starting. */
const POLL_MS = 100;

/** No server runs so long without a restart, unless the run waits for the holder's expiry. */
export const HOLDER_TIMEOUT_MS = 300_000;

/** An address at which no server listens. */
const NOWHERE = "127.0.0.1:1";

export class Installation {
  readonly site: Site;

  /** Whether the operator uses our commands also where no message asks for them. */
  readonly usesCommands: boolean;

  /** Whether the sequence leaves few traces: clients change ACLs, and all old logs are purged. */
  readonly isForgetful: boolean;

  /** The source of the current episode's decisions. */
  random: Random;

  /** Whether clients only hold and await the lock in this episode, as many do for months. */
  isQuiet = false;

  /** What the operator has done, in words. */
  readonly steps: string[] = [];

  readonly copies: Copy[] = [];

  /** What the zoo.cfg of the members lists, and which hosts these are. */
  config: Members = STANDALONE;
  members: readonly Host[];

  /** What the intact members have acknowledged. */
  acknowledged = EMPTY;

  /** How often servers have lost their data, have got older data, or have run apart. */
  mistakes = 0;

  readonly #histories: Histories;
  readonly #contents = new Map<Host, Content>();
  readonly #intact = new Set<Host>();
  readonly #startsInOrder: boolean;
  #foundings = 0;
  #lines = 0;

  /** The source of the decisions of the lock's holders, which do not depend on the operator's. */
  readonly #holders: Random;

  constructor(
    site: Site,
    seed: number,
    { withoutCommands = false, startsInOrder = false, isForgetful = false } = {},
  ) {
    this.isForgetful = isForgetful;
    this.#histories = new Histories({ changesAcls: isForgetful });
    this.site = site;
    this.#startsInOrder = startsInOrder;
    this.usesCommands = site.commands !== null && !withoutCommands;
    this.random = Random.of(seed, "start");
    this.#holders = Random.of(seed, "holders");
    this.members = site.hosts.slice(0, 1);
  }

  get commands(): Commands {
    if (this.site.commands === null) throw new Error("This site has none of our commands.");
    return this.site.commands;
  }

  get spareHosts(): readonly Host[] {
    return this.site.hosts.filter((host) => !this.members.includes(host));
  }

  note(step: string): void {
    this.steps.push(step);
  }

  /** Changes the members. Their next start has the new configuration. */
  configure(voters: readonly Host[], observers: readonly Host[] = []): void {
    const ids = (hosts: readonly Host[]) => hosts.map(({ id }) => id);
    this.members = [...voters, ...observers];
    this.config =
      this.members.length === 1 ? STANDALONE : { voters: ids(voters), observers: ids(observers) };
    for (const host of this.spareHosts) this.#intact.delete(host);
  }

  // ---- the truth

  contentOf(host: Host): Content {
    return this.#contents.get(host) ?? NOTHING;
  }

  /** Records what the files of a host hold after the operator has changed them. */
  touch(host: Host, change: Partial<Content>): void {
    this.learn(host, change);
    this.#intact.delete(host);
  }

  /** The same for a change after which the host is as good as before. */
  learn(host: Host, change: Partial<Content>): void {
    this.#contents.set(host, { ...this.contentOf(host), ...change });
  }

  /** A value for `Content.line` that no files have yet. */
  newLine(): number {
    return ++this.#lines;
  }

  /** Records that a host has all its acknowledged changes, although its files have been touched. */
  trust(host: Host): void {
    this.#intact.add(host);
  }

  // ---- servers and clients

  async stop(hosts: readonly Host[]): Promise<void> {
    for (const host of hosts.filter(({ isRunning }) => isRunning)) {
      await host.stop(this.random.pick(["SIGTERM", "SIGKILL"] as const));
    }
  }

  /** The members that run and are intact, if they are a quorum and can take writes; else none. */
  get workingMembers(): readonly Host[] {
    const working = this.members.filter((host) => host.isRunning && this.#intact.has(host));
    const voters = working.filter(({ id }) => !this.config.observers.includes(id));
    return 2 * voters.length > Math.max(1, this.config.voters.length) ? working : [];
  }

  /** Makes changes through the working members, if there are any. */
  async write(changes: number, { isLarge = false } = {}): Promise<void> {
    const working = this.workingMembers;
    if (working.length === 0) return;

    await this.untilSettled(working);
    this.acknowledged = await this.writeTo(working, this.acknowledged, changes, { isLarge });
  }

  /** Lets clients go on while the operator works. In a quiet episode they change nothing. */
  async meanwhile(changes: number, { isLarge = false } = {}): Promise<void> {
    await this.write(this.isQuiet ? 0 : changes, { isLarge });
  }

  /**
   * Makes changes to the history that these servers share, and records that they all have it. The
   * lock may change hands too. Without other changes, it can only become free.
   */
  async writeTo(
    hosts: readonly Host[],
    before: History,
    changes: number,
    { isLarge = false } = {},
  ): Promise<History> {
    const host = hosts[0]!;
    let history = before;

    if (this.#holders.chance(changes === 0 ? 0.3 : 0.1)) {
      history = await this.#endHolder(host, history);
    }

    await this.withClient(host, async (zk) => {
      await zk.exists("/");
      if (changes > 0 && history.lock === null && this.#holders.chance(0.9)) {
        history = await this.#takeLock(host, history);
      }

      for (let count = 0; count < changes; count++) {
        history = await this.#histories.change(zk, history, this.random, isLarge);
      }
    });

    await this.site.sleep(MARK_LAG_MS);
    for (const host of hosts) this.learn(host, { atLeast: history, atMost: history });
    return history;
  }

  async #takeLock(host: Host, before: History): Promise<History> {
    const holder = host.connect({ timeoutMs: HOLDER_TIMEOUT_MS });
    const history = await this.#histories.lock(holder, before);
    this.note(`a client of ${host.id} takes ${history.lock?.node}`);

    await leaveWithoutClosing(holder);
    return history;
  }

  /** Closes the session of the lock's holder, or lets it expire. */
  async #endHolder(host: Host, before: History): Promise<History> {
    const { lock } = before;
    if (lock === null || !this.#histories.mayRelease(lock)) return before;

    // The wait for an expiry is cheap only in virtual time, and without heartbeats between servers.
    const isAlone = this.site.hosts.every((other) => other === host || !other.isRunning);
    const expires = this.#holders.chance(0.5) && this.site.isSimulated && isAlone;
    this.note(`the session with ${lock.node} ${expires ? "expires" : "is closed"} at ${host.id}`);

    if (expires) {
      await this.site.sleep(1.1 * HOLDER_TIMEOUT_MS);
    } else {
      const holder = host.connect({ timeoutMs: HOLDER_TIMEOUT_MS, session: lock.holder });
      await this.site.wait(holder.connected().then(() => holder.close()));
    }

    return this.withClient(host, (zk) => this.#histories.released(zk, before, lock));
  }

  /** Opens a session, as a health check or `zkCli.sh` does. */
  withClient<T>(host: Host, use: (zk: ZooKeeper) => Promise<T>): Promise<T> {
    const zk = host.connect({ timeoutMs: CLIENT_TIMEOUT_MS });
    return this.site.wait(use(zk).finally(() => zk.close()));
  }

  /** What a server shows; null if it does not serve. */
  async historyAt(host: Host): Promise<History | string | null> {
    if (!(await host.serves())) return null;
    return this.withClient(host, (zk) => this.#histories.read(zk));
  }

  /** Waits until each of these servers has ended or serves steadily, or has had time enough. */
  async untilSettled(hosts: readonly Host[]): Promise<void> {
    let calmPolls = 0;

    for (let waitedMs = 0; waitedMs < this.site.patienceMs && calmPolls < 3; waitedMs += POLL_MS) {
      await this.site.sleep(POLL_MS);
      const states = await Promise.all(hosts.map((host) => !host.isRunning || host.serves()));
      calmPolls = states.every(Boolean) ? calmPolls + 1 : 0;
    }
  }

  /** Waits until a server has opened its client port or has ended, or has had time enough. */
  async #untilListening(host: Host): Promise<void> {
    for (let waitedMs = 0; waitedMs < this.site.patienceMs; waitedMs += POLL_MS) {
      if (!host.isRunning || host.output.includes("binding to port")) return;
      await this.site.sleep(POLL_MS);
    }
  }

  // ---- the end of an episode

  /** @throws Violation */
  async bringUp(): Promise<Outcome> {
    for (let round = 0; round < MAX_ROUNDS_OF_ADVICE; round++) {
      const observations = await this.#startMembers();
      const served = judge(observations, this.mistakes);
      if (served !== null) checkRestoredMajority(observations, served);

      const idle = this.members.filter((_, at) => observations[at]!.serves === null);
      if (served !== null) this.#recordService(served, idle);
      if (idle.length === 0) return { tree: describe(this.acknowledged), isUnaided: round === 0 };
      if (this.site.commands === null) throw new Violation("NoAdvice", "a server does not serve");

      if (served === null && this.members.length > 1) {
        await this.salvage();
      } else {
        for (const host of idle) await this.followAdvice(host);
      }
    }
    throw new Violation("AdviceHelps", "some servers still do not serve");
  }

  /** Starts the members that are down, in any order, and sometimes with a pause in between. */
  async #startMembers(): Promise<Observation[]> {
    const { random, site, members, config } = this;

    // Real processes take very different times to start.
    let areTogether = site.isSimulated && members.every(({ isRunning }) => !isRunning);

    for (const host of random.shuffled(members).filter(({ isRunning }) => !isRunning)) {
      const pauseMs = random.pick([0, 0, 0, 1000]);
      this.note(`start ${host.id}${pauseMs > 0 ? ", and wait" : ""}`);
      host.start(config);
      if (this.#startsInOrder) await this.#untilListening(host);
      await site.sleep(pauseMs);
      if (pauseMs > 0 && members.some(({ isRunning }) => !isRunning)) areTogether = false;
    }
    await this.untilSettled(members);

    // A leader may have been found at the last moment, and the others must have time to meet it.
    const running = members.filter(({ isRunning }) => isRunning);
    const states = await Promise.all(running.map((host) => host.serves()));
    if (states.includes(true) && states.includes(false)) await this.untilSettled(members);

    // A leader whose followers have left it seems to serve for a while, but answers no client.
    return this.#observe({ areTogether }).catch(async (error: unknown) => {
      if (!(error instanceof ConnectionLoss)) throw error;

      await this.untilSettled(members);
      return this.#observe({ areTogether });
    });
  }

  async #observe({ areTogether }: { readonly areTogether: boolean }): Promise<Observation[]> {
    const { members, config } = this;
    const observations: Observation[] = [];
    for (const host of members) {
      observations.push({
        id: host.id,
        votes: !config.observers.includes(host.id),
        content: this.contentOf(host),
        isIntact: this.#intact.has(host),
        wasInFirstElection: areTogether,
        serves: await this.historyAt(host),
        isAhead: host.output.includes("code=OTHER_HISTORY"),
        hasReportedLoss: host.output.includes("code=COMMITTED_TXNS_LOST"),
      });
    }
    return observations;
  }

  /** The members that are not idle have this history from now on. */
  #recordService(served: History, idle: readonly Host[]): void {
    const serving = this.members.filter((host) => !idle.includes(host));
    const hasRunAlone = this.config === STANDALONE;
    const known = serving.flatMap((host) => this.contentOf(host).ensemble ?? [])[0] ?? null;
    const ensemble = hasRunAlone ? known : (known ?? ++this.#foundings);

    // The line goes on only if a server has kept every txn of it.
    const keeper = serving.find((host) => this.#intact.has(host));
    const isContinued =
      keeper !== undefined &&
      serving.every((host) => this.contentOf(host).line === this.contentOf(keeper).line);
    const line = (isContinued ? this.contentOf(keeper).line : null) ?? this.newLine();

    this.acknowledged = served;
    this.#intact.clear();
    for (const host of serving) {
      const history = {
        atLeast: served,
        atMost: served,
        knowsOf: EMPTY,
        voters: this.config.voters,
        line,
      };
      this.learn(host, { ...history, ensemble, kind: "committed", hasRunAlone });
      this.#intact.add(host);
    }
  }

  /** Types the command in the log of a server, and records the loss that the message announces. */
  async followAdvice(host: Host): Promise<void> {
    const [, command] = [...host.output.matchAll(ADVICE)].at(-1) ?? [];
    await this.stop([host]);

    if (command === undefined) {
      throw new Violation("AdviceHelps", `server ${host.id} names no command:\n${host.output}`);
    }

    this.note(`on ${host.id}, as advised: ${command}`);
    required(await this.commands.type(host, command));

    const [, after] = /--after (\w+)/.exec(command) ?? [];
    if (after !== undefined) {
      const kept = upTo(this.contentOf(host).atMost, Number(after));
      this.touch(host, { ...NOTHING, atLeast: kept, atMost: kept });
    } else if (command.includes("force-new-ensemble")) {
      this.touch(host, { voters: [] });
    } else if (command.includes("rejoin")) {
      this.touch(host, { ...NOTHING, kind: "damaged" });
    }
  }

  /** Salvages all members. It must not lose a change that it has not announced. */
  async salvage(): Promise<void> {
    const { members, commands, random } = this;
    await this.stop(members);
    this.note("salvage all");

    let answer = await commands.salvage(members);
    const candidates = members.filter((host) => this.contentOf(host).kind !== "damaged");
    const damaged = members.filter((host) => !candidates.includes(host));
    for (const from of [...random.shuffled(candidates), ...damaged]) {
      if (answer.isDone || !answer.output.includes("--from")) break;

      this.note(`salvage all, from ${from.id}`);
      const chosen = await commands.salvage(members, from);
      if (chosen.isDone) answer = chosen;
    }

    // If no server has anything, the operator begins anew.
    const contents = members.map((host) => this.contentOf(host));
    if (!answer.isDone && contents.every(({ atLeast }) => atLeast === EMPTY)) {
      for (const host of members) this.wipe(host);
      return;
    }
    required(answer);

    // The tree is known only once a server shows it.
    for (const host of members) host.start(this.config);
    await this.untilSettled(members);
    const salvaged = await this.historyAt(members[0]!);
    if (salvaged === null || typeof salvaged === "string") {
      throw new Violation(
        "AdviceHelps",
        `after a salvage, a server shows ${salvaged ?? "nothing"}`,
      );
    }

    const lost = contents.find(({ atLeast }) => !includes(salvaged, atLeast));
    if (lost !== undefined && !/lost: /i.test(answer.output)) {
      throw new Violation("NoLostWrite", `salvage drops ${describe(lost.atLeast)} without a word`);
    }

    // By serving, the members have founded an ensemble with an id of its own.
    const ensemble = this.config === STANDALONE ? null : ++this.#foundings;
    const { voters } = this.config;
    const content = { ...NOTHING, atLeast: salvaged, atMost: salvaged };
    for (const host of members) this.touch(host, { ...content, ensemble, voters });
  }

  /** Does nothing for Apache ZooKeeper, whose servers do not remember their voters. */
  async forceNewEnsemble(host: Host, config: Members): Promise<Answer> {
    this.learn(host, { voters: [] });
    return (
      (await this.site.commands?.forceNewEnsemble(host, config)) ?? { isDone: true, output: "" }
    );
  }

  wipe(host: Host): void {
    for (const file of host.files()) host.remove(file);
    this.touch(host, NOTHING);
  }
}

/** Ends a client like a crash of its process, after which the servers still have its session. */
function leaveWithoutClosing(zk: ZooKeeper): Promise<void> {
  zk.updateServerList(NOWHERE);
  return zk.close();
}

/** @throws Violation if a command has refused what a message or the guide says to do */
export function required({ isDone, output }: Answer): void {
  if (!isDone) throw new Violation("AdviceHelps", output);
}
