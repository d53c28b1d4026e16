/** What the images of ZooKeeper that people use have in common: variables become a zoo.cfg. */
import { StartError } from "../../host/start-error.ts";
import type { ServerConfig } from "../../server/config/config.ts";

type ImageName = "official" | "bitnami" | "confluent";

export interface Image {
  readonly name: ImageName;
  readonly configFile: string;
  /** Whether that file is written even if it exists. */
  readonly overwrites: boolean;
  readonly dataDir: string;
  /** The user of the original image. */
  readonly user: Owner;
  /** @throws StartError */
  setUp(variables: Variables): Setup;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface Setup {
  /** Of zoo.cfg. A key without a value is left out, and a later one replaces an earlier. */
  readonly settings: readonly (readonly [key: string, value: string | undefined])[];
  readonly myid: string | undefined;
  /** For the JVM. They apply to a mounted zoo.cfg too. */
  readonly flags?: readonly string[];
  /** Content of a JAAS file. */
  readonly jaas?: string;
  /** SASL users who alone may use the root of a new tree. */
  readonly owners?: ReadonlyMap<string, string>;
  /** For the server's process. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** By variable: whether a configuration, which may be a mounted one, does what it asks for. */
  readonly demands: Readonly<Record<string, (config: ServerConfig) => boolean>>;
}

export const refusal = (sentence: string): StartError => new StartError("BAD_VARIABLE", sentence);

/**
 * Kubernetes sets these for each service, so also for those named `zookeeper` or
 * `zookeeper-client`.
 */
function isServiceLink(name: string, value: string): boolean {
  return /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)/.test(name) || /^(tcp|udp):\/\//.test(value);
}

/**
 * The container's environment. It remembers what was asked for, so that the rest can be reported.
 */
export class Variables {
  readonly #values: ReadonlyMap<string, string>;
  readonly #asked = new Set<string>();

  constructor(environment: Readonly<Record<string, string | undefined>>) {
    const entries = Object.entries(environment).map(
      ([name, value = ""]) => [name, value.trim()] as const,
    );
    this.#values = new Map(
      entries.filter(([name, value]) => value !== "" && !isServiceLink(name, value)),
    );
  }

  /** undefined if it is empty. */
  get(name: string): string | undefined {
    this.#asked.add(name);
    return this.peek(name);
  }

  /** Like `get`, but the variable does not count as understood. */
  peek(name: string): string | undefined {
    return this.#values.get(name);
  }

  names(pattern: RegExp): string[] {
    return [...this.#values.keys()].filter((name) => pattern.test(name));
  }

  /** The variables for ZooKeeper that nobody has asked for. */
  get unused(): string[] {
    return this.names(/^(ZOO_|ZOOKEEPER_|KAFKA_|EXTRA_ARGS$)/).filter(
      (name) => !this.#asked.has(name),
    );
  }
}

/** Log4j's level as ZOETROPE_LOG_LEVEL. */
export function logLevelOf(level: string | undefined): string | undefined {
  const name = level?.toLowerCase();
  return name === "trace" ? "debug" : name === "fatal" || name === "off" ? "error" : name;
}
