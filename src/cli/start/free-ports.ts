/**
 * Chooses the ports between the servers of `zoetrope start`: the usual ones, or other free ones if
 * those may be taken.
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { UsageError } from "../command-line.ts";
import { type EnsemblePlan, HOST, type MemberPlan } from "./ensemble-plan.ts";

/** Start of the range that is searched for free ports; no well-known service uses it. */
const FIRST_SPARE = 10_000;
const LAST_SPARE = 32_000;

/**
 * Checks the client ports, and replaces ports between servers that are in use or that the system
 * may assign to an outgoing connection before the server listens.
 * @returns the plan, and messages for the user
 * @throws UsageError if a client port cannot be used
 */
export async function choosePorts(
  plan: EnsemblePlan,
): Promise<{ plan: EnsemblePlan; notes: string[] }> {
  const outgoing = outgoingPorts();
  const mayBeTaken = (port: number) => port >= outgoing.first && port <= outgoing.last;
  for (const { clientPort } of plan.members) await checkClientPort(clientPort);
  const notes: string[] = [];
  const { clientPort: first } = plan.members[0]!;
  if (mayBeTaken(first + plan.members.length - 1)) {
    notes.push(
      `The system uses ports from ${outgoing.first} to ${outgoing.last} for outgoing ` +
        "connections, so a server's client port may already be in use.",
    );
  }

  const spare = sparePorts(first);
  const used = new Set(plan.members.map((member) => member.clientPort));
  const choose = async (customary: number): Promise<number> => {
    let port = customary;
    while (
      port > 65_535 ||
      used.has(port) ||
      mayBeTaken(port) ||
      (await portProblem(port)) !== null
    ) {
      port = spare.next().value as number;
    }
    used.add(port);
    return port;
  };
  const members: MemberPlan[] = [];
  for (const member of plan.members) {
    // A single server needs no quorum and election ports.
    const alone = plan.members.length === 1;
    members.push({
      ...member,
      quorumPort: alone ? member.quorumPort : await choose(member.quorumPort),
      electionPort: alone ? member.electionPort : await choose(member.electionPort),
      adminPort: await choose(member.adminPort),
    });
  }
  const moved = members.some(
    (member, at) =>
      member.quorumPort !== plan.members[at]!.quorumPort ||
      member.electionPort !== plan.members[at]!.electionPort,
  );
  if (moved) {
    const ports = members.map(
      ({ id, quorumPort, electionPort }) => `${quorumPort} and ${electionPort} (server ${id})`,
    );
    notes.push(`The usual ports between servers may be taken; they use ${ports.join(", ")}.`);
  }
  return { plan: { ...plan, members }, notes };
}

/**
 * The search starts at a position that depends on the client port, so that ensembles started at the
 * same time choose different ports.
 */
function* sparePorts(clientPort: number): Generator<number, never> {
  const count = LAST_SPARE - FIRST_SPARE;
  for (let step = 0; ; step++) {
    if (step === count) {
      throw new UsageError(`There are no free ports between ${FIRST_SPARE} and ${LAST_SPARE}.`);
    }
    yield FIRST_SPARE + ((clientPort * 97 + step) % count);
  }
}

async function checkClientPort(port: number): Promise<void> {
  const problem = await portProblem(port);
  if (problem === "EADDRINUSE") {
    throw new UsageError(
      `Port ${port} is in use, perhaps by another ensemble; choose others with --client-port.`,
    );
  }
  if (problem !== null) {
    throw new UsageError(
      `Cannot listen on port ${port} (${problem}); choose others with --client-port.`,
    );
  }
}

/** The range for outgoing connections: read from the system on Linux, otherwise IANA's. */
function outgoingPorts(): { first: number; last: number } {
  try {
    const [first, last] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8")
      .trim()
      .split(/\s+/)
      .map(Number);
    return { first: first!, last: last! };
  } catch {
    return { first: 49_152, last: 65_535 };
  }
}

/** Tries to listen on a port; returns the error code, or null. */
export function portProblem(port: number): Promise<string | null> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    probe.listen({ host: HOST, port, exclusive: true }, () => probe.close(() => resolve(null)));
  });
}
