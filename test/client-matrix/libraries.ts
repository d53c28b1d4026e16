/** The client libraries of the matrix, and how to start the conversation program of each. */

import { join } from "node:path";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import {
  apacheTlsClassPath,
  apacheVersion,
  javaCompiler,
  kazooPython,
} from "../../harness/processes/installed.ts";
import type { Feature } from "./deployments.ts";

/** A conversation program that is ready to start. */
export interface Program {
  /** The library with its version, as the published table names it. */
  readonly title: string;

  readonly command: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface Library {
  readonly name: string;

  /** The features that need something of a client which this library does not have. */
  readonly lacks: readonly Feature[];

  /**
   * Downloads and builds what the program needs. `scratch` is a directory for this run.
   * @throws Error if a tool is missing
   */
  readonly prepare: (scratch: string) => Promise<Program>;
}

/** The versions in the titles are pinned in .ci/fetch-clients, go.mod and Cargo.toml. */
export const LIBRARIES: readonly Library[] = [
  { name: "kazoo", lacks: [], prepare: prepareKazoo },
  {
    name: "kazoo-gevent",
    lacks: [],
    prepare: () => preparePython("kazoo 2.11.0, gevent", "with_kazoo.py", "gevent"),
  },
  {
    name: "aiozk",
    lacks: ["TLS", "SASL"],
    prepare: () => preparePython("aiozk 0.32.0", "with_aiozk.py"),
  },
  { name: "java", lacks: [], prepare: prepareJava },
  {
    name: "zoetrope",
    lacks: [],
    prepare: () => prepareNode("Zoetrope's own client", "zoetrope-main.ts"),
  },
  {
    name: "node-zookeeper-client",
    lacks: ["TLS", "SASL", "read-only mode"],
    prepare: () => prepareNode("node-zookeeper-client 1.2.1", "node-zookeeper-client-main.ts"),
  },
  {
    name: "go",
    lacks: ["SASL", "chroot", "read-only mode"],
    prepare: () => prepareCompiled("go-zookeeper 1.0.4", "go"),
  },

  // The C client has TLS and SASL, but no function that opens a session with both.
  { name: "c-tls", lacks: ["SASL"], prepare: () => prepareCompiled("C 3.8.2, with TLS", "c") },
  { name: "c-sasl", lacks: ["TLS"], prepare: () => prepareCompiled("C 3.8.2, with SASL", "c") },
  {
    name: "rust",
    lacks: [],
    prepare: () => prepareCompiled("zookeeper-client 0.11.2 (Rust)", "rust"),
  },
];

async function prepareKazoo(): Promise<Program> {
  if (kazooPython === null) throw new Error("kazoo is not installed (Debian: python3-kazoo).");

  const printVersion = "from kazoo.version import __version__; print(__version__)";
  const { stdout: version } = await execa(kazooPython, ["-c", printVersion]);
  return {
    title: `kazoo ${version}, threads`,
    command: kazooPython,
    args: [sourceOf("with_kazoo.py"), "threads"],
  };
}

async function preparePython(title: string, file: string, ...args: string[]): Promise<Program> {
  const env = { PYTHONPATH: await fetchClient("python") };
  return { title, command: "python3", args: [sourceOf(file), ...args], env };
}

async function prepareJava(scratch: string): Promise<Program> {
  if (!javaCompiler || apacheTlsClassPath === null) {
    throw new Error("A JDK or Apache ZooKeeper is missing (Debian: default-jdk, zookeeper).");
  }

  const compilerOptions = ["-J-XX:TieredStopAtLevel=1", "-cp", apacheTlsClassPath, "-d", scratch];
  await execa("javac", [...compilerOptions, sourceOf("Conversation.java")]);
  return {
    title: `Java ${apacheVersion}`,
    command: "java",
    args: [
      "-XX:TieredStopAtLevel=1",
      "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
      `--class-path=${apacheTlsClassPath}:${scratch}`,
      "Conversation",
    ],
  };
}

function prepareNode(title: string, file: string): Promise<Program> {
  const program = join(import.meta.dirname, "conversations", file);
  return Promise.resolve({ title, command: process.execPath, args: [program] });
}

async function prepareCompiled(title: string, language: string): Promise<Program> {
  return { title, command: join(await fetchClient(language), "conversation") };
}

/** Returns the folder with the downloads and builds for a language. */
async function fetchClient(language: string): Promise<string> {
  const script = inCheckout(".ci/fetch-clients");
  const { failed, stdout, stderr } = await execa(script, [language], { reject: false });
  if (failed) throw new Error(stderr);
  return stdout;
}

function sourceOf(file: string): string {
  return inCheckout(`test/client-matrix/conversations/${file}`);
}
