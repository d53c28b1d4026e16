/** The annotations are not generated, so they are compared with the charts and with a run. */
import { describe, expect, test } from "vitest";
import { isWithin } from "../../../src/web/viewer/chart-data.ts";
import { statesIn } from "../figures.ts";
import { MESSAGES } from "../messages.ts";
import { figureOfView, VIEWS, type View } from "../views.ts";
import { HOSTS, simulateFailover } from "../zab/failover.ts";
import { ANNOTATIONS } from "./annotations.ts";
import { remarkKeyOf } from "./arrows.ts";

function partsOf(name: string) {
  const view = VIEWS.find((candidate) => candidate.name === name) as View;
  const { root, edges } = figureOfView(view, { isOverview: false });
  const states = statesIn(root);
  const transitions = [
    ...edges.flatMap((edge) => edge.transitions),
    ...states.flatMap(({ internal, hot }) => [...internal, ...hot]),
  ];
  return { states, transitions };
}

test.for(Object.entries(ANNOTATIONS))(
  "those of %s name only what its chart has",
  ([name, given]) => {
    const { states, transitions } = partsOf(name);
    const unknown = (names: readonly string[] = [], known: readonly string[]) =>
      names.filter((it) => !known.includes(it));

    const paths = states.map(({ path }) => path);
    const effects = [...states.map(({ entry }) => entry), ...transitions.map((it) => it.effects)];
    const remarkKeys = [
      ...transitions.map(remarkKeyOf),
      ...states.flatMap(({ title, ignored }) => ignored.map((event) => `${title} ${event}`)),
    ];

    expect([
      ...unknown(
        given.related,
        VIEWS.map((view) => view.name),
      ),
      ...unknown(given.normalWay, paths),
      ...unknown(given.givingUp, paths),
      ...unknown(
        given.described,
        states.map(({ title }) => title),
      ),
      ...unknown(Object.keys(given.effects ?? {}), effects.flat()),
      ...unknown(Object.keys(given.remarks ?? {}), remarkKeys),
      ...unknown(given.asRows, remarkKeys),
      ...unknown(given.alsoGivingUp, remarkKeys),
      ...unknown(
        Object.keys(given.checkedGuards ?? {}),
        transitions.flatMap(({ checks }) => checks ?? []),
      ),
    ]).toEqual([]);
  },
);

test("a packet that the leader's picture names for an event is what causes that event", () => {
  const { transitions } = partsOf("learner-handler");
  const named = Object.entries(ANNOTATIONS["leader"]?.remarks ?? {}).flatMap(([key, words]) => {
    const packet = /^\((\w+) has come\)/.exec(words)?.[1];
    return packet === undefined ? [] : [{ packet, event: key.split(" ")[1] }];
  });
  expect(named).not.toEqual([]);

  for (const { packet, event } of named) {
    const effects = transitions.flatMap((it) => (it.trigger === packet ? it.effects : []));
    const caused = MESSAGES.filter(([, effect, to]) => to === "leader" && effects.includes(effect));
    expect(caused.flatMap(([, , , events]) => events)).toContain(event);
  }
});

describe("the normal way is the way of a simulated failover:", async () => {
  const { steps } = await simulateFailover();

  // States that are left at once, in the step that enters them, do not appear in a run.
  test.for([
    { view: "leader", host: HOSTS.leader, chart: "peer", unseen: [] },
    { view: "follower", host: HOSTS.follower, chart: "peer", unseen: [] },
    { view: "learner-handler", host: HOSTS.leader, chart: "learner.", unseen: [] },
    {
      view: "election",
      host: HOSTS.leader,
      chart: "election",
      unseen: ["idle", "looking.finalizing"],
    },
  ])("$view", ({ view, host, chart, unseen }) => {
    const { normalWay = [] } = ANNOTATIONS[view] ?? {};
    const visited = steps
      .flatMap((step) =>
        step.kind === "state" && step.host === host && step.chart.startsWith(chart) ? step.to : [],
      )
      .filter((state) => state !== "settling")
      .map((state) => normalWay.find((path) => isWithin(state, path)) ?? state);

    expect(visited).toEqual(normalWay.filter((path) => !(unseen as string[]).includes(path)));
  });
});
