import { expect, test } from "vitest";
import { parseConfig, withMyId } from "../../server/config/config.ts";
import { planEnsemble, startCommandLine, zooCfg } from "./ensemble-plan.ts";

startCommandLine.configureOutput({ outputError: () => {} });
const planFor = (args: readonly string[]) =>
  planEnsemble(startCommandLine.parse(args, { from: "user" }).opts());

test("the default is three servers with the usual ports", () => {
  const plan = planFor([]);
  expect(
    plan.members.map(({ clientPort, quorumPort, electionPort }) => [
      clientPort,
      quorumPort,
      electionPort,
    ]),
  ).toEqual([
    [2181, 2888, 3888],
    [2182, 2889, 3889],
    [2183, 2890, 3890],
  ]);
});

test("options set number, ports and data directory", () => {
  const plan = planFor(["--servers", "5", "--client-port=4000", "--data", "/tmp/d"]);
  expect(plan.members.at(-1)).toMatchObject({ id: 5, clientPort: 4004, directory: "/tmp/d/5" });
});

test.each([
  [["--servers", "2"], "--servers must be 1, 3 or 5, not 2."],
  [["--client-port", "http"], "argument 'http' is invalid. It must be an integer"],
  [["--client-port", "65534"], "--client-port must be a port from 1 to 65533, not 65534."],
  [["--prot", "1"], "unknown option '--prot'"],
  [["extra"], "too many arguments"],
])("%j is reported in one sentence", (args, sentence) => {
  expect(() => planFor(args)).toThrow(sentence);
});

test("a member's generated configuration causes no warning", () => {
  const plan = planFor(["--data", "/tmp/d"]);
  const { config, warnings } = withMyId(
    parseConfig(
      zooCfg(plan, plan.members[1]!, "password"),
      "zoo.cfg",
      () => "a secret of enough length",
    ),
    "2",
  );

  expect(warnings).toEqual([]);
  expect(config).toMatchObject({
    serverId: 2,
    standalone: false,
    clientPort: 2182,
    dataDir: "/tmp/d/2",
  });
});

test.each([
  ["1", "1"],
  ["1", "2"],
  ["3", "5"],
])("beside %s voters and two observers, server %s starts without a warning", (servers, id) => {
  const plan = planFor(["--servers", servers, "--observers", "2", "--data", "/tmp/d"]);
  const text = zooCfg(plan, plan.members[Number(id) - 1]!, "password");
  expect(text.match(/:observer$/gm)).toHaveLength(2);

  const parsed = parseConfig(text, "zoo.cfg", () => "a secret of enough length");
  expect(withMyId(parsed, id)).toMatchObject({ config: { standalone: false }, warnings: [] });
});

test("a single server is standalone", () => {
  const plan = planFor(["--servers", "1", "--data", "/tmp/d"]);
  expect(
    parseConfig(
      zooCfg(plan, plan.members[0]!, "password"),
      "zoo.cfg",
      () => "a secret of enough length",
    ),
  ).toMatchObject({
    config: { standalone: true },
    warnings: [],
  });
});
