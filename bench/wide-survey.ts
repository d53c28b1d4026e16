/**
 * The scenarios of `npm run bench -- --set wide`: each feature, on small and large inputs.
 * Their sizes are drawn from a seed, so that no code can be tuned to them.
 */
import { Random } from "../src/testing/random.ts";
import type { Work, WorkKind } from "./load/requests.ts";
import {
  type Clients,
  event,
  type LoadScenario,
  mixed,
  ownEvent,
  PIPELINED,
  type Scenario,
  sizeText,
} from "./scenarios.ts";

/** The ranges from which the sizes of values are drawn, in bytes. */
const VALUE_BYTES = {
  tiny: [100, 1000],
  small: [1000, 8000],
  medium: [8000, 32_000],
  large: [32_000, 200_000],
  huge: [200_000, 1_000_000],
} as const;

/** The ranges from which the number of a znode's children is drawn. */
const CHILDREN = { few: [5, 100], many: [1000, 20_000] } as const;

/** The range from which the size of an operator's tree is drawn: ten times the usual one. */
const LARGE_TREE = [500_000, 1_500_000] as const;

/** The values of a load's znodes together have at most this size. */
const TREE_BYTES = 32 * 2 ** 20;

/** So many bytes of values may be in progress at once. With more, Apache's heap overflows. */
const BYTES_IN_PROGRESS = 128 * 2 ** 20;

const WAITING: Clients = { sessions: 24, outstanding: 1 };

/** A run lasts a second, or longer if so much is in progress that a request can take that long. */
const BYTES_PER_SECOND = 48 * 2 ** 20;

/** The kinds of requests that have no size. */
const SIZELESS: Partial<Record<WorkKind, string>> = {
  exists: "exists",
  getACL: "getACL",
  setACL: "setACL",
  sync: "sync",
  getEphemerals: "getEphemerals",
  lock: "a contended lock",
};

const WITH_VALUES: Partial<Record<WorkKind, string>> = {
  ephemerals: "create and delete",
  "failing-creates": "create of an existing znode",
  "watch-then-set": "getData with a watch, then setData",
  multi: "multi",
  multiRead: "multiRead",
};

const WITH_CHILDREN: Partial<Record<WorkKind, string>> = {
  children: "getChildren",
  count: "getAllChildrenNumber",
};

export function wideSurvey(seed: number): Scenario[] {
  const random = new Random(seed);

  // Each doubling within a range is equally likely.
  const draw = ([from, to]: readonly [number, number]): number =>
    Math.round(from * (to / from) ** random.next());

  const bySize = Object.entries(VALUE_BYTES).flatMap(([band, range]) => {
    const valueBytes = draw(range);
    const size = sizeText(valueBytes);
    const reads = { valueBytes, readPercent: 90 };

    return [
      load(`read-heavy-${band}`, `90% reads of ${size}`, PIPELINED, reads),
      load(`reads-${band}`, `reads of ${size}`, WAITING, { valueBytes, readPercent: 100 }),
      load(`writes-${band}`, `writes of ${size}`, WAITING, { valueBytes }),
      load(`pipelined-writes-${band}`, `writes of ${size}`, PIPELINED, { valueBytes }),
    ];
  });

  const withValues = entriesOf(WITH_VALUES).flatMap(([kind, what]) =>
    (["tiny", "large"] as const).map((band) => {
      const valueBytes = draw(VALUE_BYTES[band]);
      const title = `${what}, ${sizeText(valueBytes)}`;
      return load(`${kind}-${band}`, title, WAITING, { kind, valueBytes });
    }),
  );

  const withChildren = entriesOf(WITH_CHILDREN).flatMap(([kind, what]) =>
    Object.entries(CHILDREN).map(([band, range]) => {
      const children = draw(range);
      const title = `${what}, ${children.toLocaleString("en")} children`;
      return load(`${kind}-${band}`, title, WAITING, { kind, children });
    }),
  );

  const sizeless = entriesOf(SIZELESS).map(([kind, what]) => load(kind, what, WAITING, { kind }));

  const sizes = {
    nodes: draw(LARGE_TREE),
    children: draw(CHILDREN.many),
    valueBytes: draw(VALUE_BYTES.huge),
  };
  const tree = `${sizes.nodes.toLocaleString("en")} znodes`;
  const events = [
    event("wide-start", 40, tree),
    event("wide-shell", 20, `The shell, on a twentieth of ${tree}`),
    ownEvent("wide-backup", 30, `Backups of ${tree}`),
    ownEvent("wide-client", 15, "The client"),
  ].map((scenario) => ({ ...scenario, sizes }));

  // The znodes of a load stay in the tree, so the largest come last.
  return [...sizeless, ...withChildren, ...withValues, ...bySize, ...events];
}

function load(name: string, what: string, clients: Clients, given: Partial<Work>): LoadScenario {
  const { valueBytes = 100 } = given;
  const nodes = Math.min(1000, Math.floor(TREE_BYTES / valueBytes));

  const { sessions } = clients;
  const fitting = Math.floor(BYTES_IN_PROGRESS / (sessions * valueBytes));
  const outstanding = Math.min(clients.outstanding, fitting);

  return {
    ...mixed(3, { sessions, outstanding }, 0),
    name: `wide-${name}`,
    title: `${sessions} × ${outstanding}, ${what}`,
    work: { kind: "mix", readPercent: 0, valueBytes, nodes, ...given },
    seconds: Math.ceil((sessions * outstanding * valueBytes) / BYTES_PER_SECOND),
  };
}

function entriesOf(titles: Partial<Record<WorkKind, string>>): [WorkKind, string][] {
  return Object.entries(titles) as [WorkKind, string][];
}
