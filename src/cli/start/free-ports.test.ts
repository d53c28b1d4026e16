import { createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../harness/processes/ports.ts";
import { planEnsemble } from "./ensemble-plan.ts";
import { choosePorts } from "./free-ports.ts";

test("ports between servers are the usual ones, or others with a message if those may be in use", async () => {
  const [clientPort] = await freePorts(1);
  const customary = planEnsemble({
    servers: 3,
    observers: 0,
    clientPort: clientPort!,
    data: "data",
  });

  const busy = createServer().listen(customary.members[1]!.quorumPort, "127.0.0.1");
  onTestFinished(() => void busy.close());

  const { plan, notes } = await choosePorts(customary);
  const ports = plan.members.flatMap((member) => [
    member.clientPort,
    member.quorumPort,
    member.electionPort,
  ]);

  expect(new Set(ports).size).toBe(9);
  expect(plan.members[1]!.quorumPort).not.toBe(customary.members[1]!.quorumPort);
  expect(notes.at(-1)).toMatch(
    /^The usual quorum and election ports .* use these: \d+ and \d+ \(server 1\), /,
  );
});

test.skipIf(process.platform !== "linux")(
  "no port is in the range for outgoing connections",
  async () => {
    const { plan, notes } = await choosePorts(
      planEnsemble({ servers: 3, observers: 0, clientPort: 31_990, data: "data" }),
    );
    for (const { quorumPort, electionPort } of plan.members) {
      expect(Math.max(quorumPort, electionPort)).toBeLessThan(32_768);
    }
    expect(notes).toHaveLength(1);
  },
);
