/**
 * What the supported container images have in common.
 *
 * Zoetrope's image can replace three images of ZooKeeper, which are called the *originals*: the
 * official one, Bitnami's and Confluent's. Each is configured by its own environment variables. An
 * `Image` translates those variables into a `Setup`, from which prepare.ts writes a server's files.
 */
import { trimBlanks } from "../../common/blanks.ts";
import { StartError } from "../../host/start-error.ts";
import type { Demands } from "./demands.ts";

type ImageName = "official" | "bitnami" | "confluent";

/** The conventions of one original image. */
export interface Image {
  readonly name: ImageName;
  /** The path of its zoo.cfg. */
  readonly configFile: string;
  /**
   * Whether that file is written even if it exists. Otherwise an existing file is used as it is.
   */
  readonly overwrites: boolean;
  readonly dataDir: string;
  /** The user as which the original runs the server. */
  readonly user: Owner;
  /**
   * Translates the variables.
   * @throws StartError if they are wrong
   */
  setUp(variables: Variables): Setup;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** What a container's variables ask for. */
export interface Setup {
  /**
   * The lines of zoo.cfg. A key without a value is left out, and a later key replaces an earlier
   * one.
   */
  readonly settings: readonly (readonly [key: string, value: string | undefined])[];

  /** The server's id, for the file `myid`. */
  readonly myid: string | undefined;

  /** Flags for the JVM, whose `-D` settings the server obeys even with a mounted zoo.cfg. */
  readonly flags?: readonly string[];

  /** The content of a JAAS file, which has the users and passwords for SASL. */
  readonly jaas?: string;

  /** The SASL users, with their passwords, who alone may use the root of a new tree. */
  readonly owners?: ReadonlyMap<string, string>;

  /** Environment variables for the server's process. */
  readonly environment?: Readonly<Record<string, string | undefined>>;

  readonly demands: Demands;
}

/** The error with which a container refuses to start. */
export const refusal = (sentence: string): StartError => new StartError("BAD_VARIABLE", sentence);

/**
 * Whether Kubernetes has set this variable to describe a service. For a service named `zookeeper`,
 * such variables (ZOOKEEPER_PORT=tcp://…) look like settings.
 */
function isServiceLink(name: string, value: string): boolean {
  return /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)/.test(name) || /^(tcp|udp):\/\//.test(value);
}

/**
 * The container's environment variables, without empty ones. It remembers which of them were read,
 * so that the others can be reported as having no effect.
 */
export class Variables {
  readonly #values: ReadonlyMap<string, string>;
  readonly #namesRead = new Set<string>();

  constructor(environment: Readonly<Record<string, string | undefined>>) {
    const entries = Object.entries(environment).map(
      ([name, value = ""]) => [name, trimBlanks(value)] as const,
    );
    this.#values = new Map(
      entries.filter(([name, value]) => value !== "" && !isServiceLink(name, value)),
    );
  }

  /** The value of a variable, which now counts as understood; undefined if it is unset or empty. */
  get(name: string): string | undefined {
    this.#namesRead.add(name);
    return this.peek(name);
  }

  /** Like `get`, but the variable does not count as understood. */
  peek(name: string): string | undefined {
    return this.#values.get(name);
  }

  /** The names of the variables that are set and match the pattern. */
  names(pattern: RegExp): string[] {
    return [...this.#values.keys()].filter((name) => pattern.test(name));
  }

  /** The variables that seem to be meant for ZooKeeper, but have not been read with `get`. */
  get unused(): string[] {
    return this.names(/^(ZOO_|ZOOKEEPER_|KAFKA_|EXTRA_ARGS$)/).filter(
      (name) => !this.#namesRead.has(name),
    );
  }
}

/** Translates a level of Log4j into a value of ZOETROPE_LOG_LEVEL, which has fewer levels. */
export function logLevelOf(level: string | undefined): string | undefined {
  const name = level?.toLowerCase();
  if (name === "trace") return "debug";
  if (name === "fatal" || name === "off") return "error";
  return name;
}
