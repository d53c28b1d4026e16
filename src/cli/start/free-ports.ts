/**
 * Chooses the ports for the servers of `zoetrope start`. The client ports are the user's choice,
 * and are only checked. The quorum, election and admin ports are the usual ones, or other free ones
 * if those may be taken.
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { UsageError } from "../command-line.ts";
import { type EnsemblePlan, HOST, type MemberPlan } from "./ensemble-plan.ts";

/** The range that is searched for free ports. It ends below the system's outgoing ports. */
const FIRST_SPARE = 10_000;
const LAST_SPARE = 32_000;

const MAX_PORT = 65_535;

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
  const isOutgoing = (port: number) => port >= outgoing.first && port <= outgoing.last;

  for (const { clientPort } of plan.members) await checkClientPort(clientPort);

  const notes: string[] = [];
  const { clientPort: first } = plan.members[0]!;
  if (isOutgoing(first + plan.members.length - 1)) {
    notes.push(
      `The system uses ports from ${outgoing.first} to ${outgoing.last} ` +
        "for outgoing connections, so a server's client port may already be in use.",
    );
  }

  const spare = sparePorts(first);
  const used = new Set(plan.members.map((member) => member.clientPort));
  const isUsable = async (port: number): Promise<boolean> =>
    port <= MAX_PORT && !used.has(port) && !isOutgoing(port) && (await portProblem(port)) === null;
  const choose = async (preferred: number): Promise<number> => {
    let port = preferred;
    while (!(await isUsable(port))) port = spare.next().value as number;
    used.add(port);
    return port;
  };

  // A single server needs no quorum and election ports.
  const isStandalone = plan.members.length === 1;
  const members: MemberPlan[] = [];
  for (const member of plan.members) {
    members.push({
      ...member,
      quorumPort: isStandalone ? member.quorumPort : await choose(member.quorumPort),
      electionPort: isStandalone ? member.electionPort : await choose(member.electionPort),
      adminPort: await choose(member.adminPort),
    });
  }

  const hasOtherPorts = members.some(
    (member, at) =>
      member.quorumPort !== plan.members[at]!.quorumPort ||
      member.electionPort !== plan.members[at]!.electionPort,
  );
  if (hasOtherPorts) {
    const ports = members.map(
      ({ id, quorumPort, electionPort }) => `${quorumPort} and ${electionPort} (server ${id})`,
    );
    notes.push(
      "The usual quorum and election ports may be in use, so the servers use " +
        `these: ${ports.join(", ")}.`,
    );
  }

  return { plan: { ...plan, members }, notes };
}

/**
 * Yields the spare ports, each once. The search starts at a position that depends on the client
 * port, so that ensembles that are started at the same time choose different ports.
 */
function* sparePorts(clientPort: number): Generator<number, never> {
  const count = LAST_SPARE - FIRST_SPARE;
  const start = clientPort * 97;
  for (let step = 0; step < count; step++) yield FIRST_SPARE + ((start + step) % count);

  throw new UsageError(`There are no free ports between ${FIRST_SPARE} and ${LAST_SPARE}.`);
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

/**
 * The ports that the system assigns to outgoing connections. On Linux the range is read from the
 * system; otherwise it is IANA's.
 */
function outgoingPorts(): { first: number; last: number } {
  try {
    const [first, last] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8")
      .trim()
      .split(/\s+/)
      .map(Number);
    return { first: first!, last: last! };
  } catch {
    return { first: 49_152, last: MAX_PORT };
  }
}

/** Tries to listen on a port. Returns the error's code, or null if the port is free. */
export function portProblem(port: number): Promise<string | null> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    probe.listen({ host: HOST, port, exclusive: true }, () => probe.close(() => resolve(null)));
  });
}
