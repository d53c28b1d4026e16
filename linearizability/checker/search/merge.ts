/**
 * Merges the legal orders of partitions into one order of the whole history, or says which
 * partitions do not fit together.
 *
 * The entries of the whole history become the nodes of a graph. An edge says that one entry must
 * precede another: because of the clock, because of their client's order, or because a partition's
 * order has them so and they concern the same znode. Any topological order of that graph is a
 * candidate, and the model of all znodes then executes it. So the orders of the partitions are only
 * proposals, and a mistake in them cannot make an illegal history pass.
 */
import { bisectLeft } from "d3-array";
import { isWrite, type Operations, Outcome } from "../../history/operations.ts";
import { type Partition, parentOf } from "./partitions.ts";
import type { Problem } from "./problem.ts";
import { ZnodeModel } from "./znode-model.ts";

/** A partition with a legal order. */
export interface Solution {
  readonly partition: Partition;
  readonly problem: Problem;

  /** The indices of the problem's entries. Optional entries that took no effect are left out. */
  readonly order: readonly number[];
}

/** One merge reports at most this many cycles. Those that remain are found by the next. */
const MAX_CYCLES = 200;

export class Merger {
  readonly #operations: Operations;
  readonly #whole: Problem;

  /** The index of each entry of the whole history, by `keyOf`. */
  readonly #nodes = new Map<number | string, number>();

  /** @param whole the problem of all partitions together */
  constructor(operations: Operations, whole: Problem) {
    this.#operations = operations;
    this.#whole = whole;
    for (const index of whole.entries.keys()) this.#nodes.set(keyOf(whole, index), index);
  }

  /** Returns sets of solutions that must be searched together; none if all fit into one order. */
  conflictsOf<T extends Solution>(solutions: readonly T[]): T[][] {
    const { entries } = this.#whole;
    const graph = new Graph<T>(entries.length);

    /** By node: the solutions whose problems have it, and whether one of their orders has it. */
    const owners: T[][] = entries.map(() => []);
    const isPlaced = new Uint8Array(entries.length);
    for (const solution of solutions) {
      const nodes = this.#nodesOf(solution.problem);
      for (const node of nodes) owners[node]?.push(solution);

      const order = solution.order.filter((index) => nodes[index]! >= 0);
      for (const index of order) isPlaced[nodes[index]!] = 1;
      this.#addDataEdges(graph, solution, order, nodes);
    }

    const ownersOf = (nodes: readonly number[]): T[] => [
      ...new Set(nodes.flatMap((node) => owners[node] ?? [])),
    ];

    const holes = this.#addClientEdges(graph, isPlaced);
    if (holes.length > 0) return holes.map(ownersOf);

    this.#addTimeEdges(graph, isPlaced);

    // What the leader does by itself has no deadline, and can only spoil answers by coming early.
    const { order, cycles } = graph.sort((node) => entries[node]?.op === -1);
    if (cycles.length > 0) {
      return cycles.map(({ nodes, labels }) =>
        labels.length > 1 ? labels : [...new Set([...labels, ...ownersOf(nodes)])],
      );
    }

    const refused = this.#refusedIn(order.filter((node) => isPlaced[node] === 1));
    return refused.map((node) => this.#withNeighbours(ownersOf([node]), solutions, owners));
  }

  /** By entry of a partition: its node; -1 for a write of another partition. */
  #nodesOf(problem: Problem): number[] {
    return problem.steps.map(({ kind }, index) =>
      kind === "milestone" ? -1 : this.#nodes.get(keyOf(problem, index))!,
    );
  }

  /** Keeps the writes of each znode in their order, and each read between the same two writes. */
  #addDataEdges<T extends Solution>(
    graph: Graph<T>,
    solution: T,
    order: readonly number[],
    nodes: readonly number[],
  ): void {
    const { op, outcome } = this.#operations;
    const uses = new Map<number, { writer: number; readers: number[] }>();

    for (const index of order) {
      const { op: i, touches } = solution.problem.entries[index]!;
      const node = nodes[index]!;
      const changesState = i < 0 || (isWrite(op[i]!) && outcome[i] !== Outcome.fail);

      // In a partition of one znode, the entries do not list what they touch.
      for (const key of touches.length > 0 ? touches : [-1]) {
        const use = uses.get(key) ?? { writer: -1, readers: [] };
        if (use.writer >= 0) graph.addEdge(use.writer, node, solution);

        if (changesState) {
          for (const reader of use.readers) graph.addEdge(reader, node, solution);
          uses.set(key, { writer: node, readers: [] });
        } else {
          use.readers.push(node);
          uses.set(key, use);
        }
      }
    }
  }

  /**
   * Keeps the requests of each client in their order.
   * @returns the holes: each has a node that no order has, and a later one that needs it
   */
  #addClientEdges(graph: Graph<unknown>, isPlaced: Uint8Array): number[][] {
    const holes: number[][] = [];
    const lastInLane = new Map<number, number>();

    for (const [node, entry] of this.#whole.entries.entries()) {
      const { optional, after, afterLost, prefix, lane } = entry;
      if (isPlaced[node] === 0) {
        if (!optional) holes.push([node]);
        continue;
      }

      for (const earlier of [after, afterLost, prefix, lastInLane.get(lane) ?? -1]) {
        if (earlier < 0) continue;
        if (isPlaced[earlier] === 0) holes.push([earlier, node]);
        graph.addEdge(earlier, node);
      }
      if (lane >= 0) lastInLane.set(lane, node);
    }
    return holes;
  }

  /**
   * Puts each entry before those that are called after its end. An edge for each such pair would be
   * too many, so the edges lead through a chain of extra nodes, one for each end.
   */
  #addTimeEdges(graph: Graph<unknown>, isPlaced: Uint8Array): void {
    const { entries } = this.#whole;
    const placed = [...entries.keys()].filter((node) => isPlaced[node] === 1);
    const byEnd = placed.toSorted((a, b) => entries[a]!.end - entries[b]!.end || a - b);
    const ends = Float64Array.from(byEnd, (node) => entries[node]!.end);

    const moments = byEnd.map(() => graph.addNode());
    for (const [at, node] of byEnd.entries()) {
      graph.addEdge(node, moments[at]!);
      if (at > 0) graph.addEdge(moments[at - 1]!, moments[at]!);
    }

    for (const node of placed) {
      const endedBefore = bisectLeft(ends, entries[node]!.call);
      if (endedBefore > 0) graph.addEdge(moments[endedBefore - 1]!, node);
    }
  }

  /** Executes the order, and returns the nodes whose answers it does not explain. */
  #refusedIn(order: readonly number[]): number[] {
    const model = new ZnodeModel(this.#operations, this.#whole);
    return order.filter((node) => !model.apply(node)).slice(0, MAX_CYCLES);
  }

  /**
   * Adds the solutions on which a partition depends although the graph has no edge for it: those
   * with the parents of its znodes, and those in which one of its sessions has ended.
   */
  #withNeighbours<T extends Solution>(
    refused: readonly T[],
    solutions: readonly T[],
    owners: readonly (readonly T[])[],
  ): T[] {
    const parents = new Set(refused.flatMap(({ partition }) => partition.paths.map(parentOf)));
    const ofParents = solutions.filter(({ partition }) =>
      partition.paths.some((path) => parents.has(path)),
    );

    const { session } = this.#operations;
    const sessions = new Set(refused.flatMap((one) => one.partition.ops.map((i) => session[i]!)));
    const ofEnds = [...sessions].flatMap((ended) => {
      const node = this.#nodes.get(endKey(ended)) ?? -1;
      return (owners[node] ?? []).filter(({ problem, order }) =>
        order.some((index) => keyOf(problem, index) === endKey(ended)),
      );
    });

    return [...new Set([...refused, ...ofParents, ...ofEnds])];
  }
}

/** Identifies an entry across problems. */
function keyOf({ entries, steps }: Problem, index: number): number | string {
  const step = steps[index]!;
  if (step.kind === "end") return endKey(step.session);
  return step.kind === "removal" ? `removal ${step.count} of ${step.path}` : entries[index]!.op;
}

const endKey = (session: number): string => `end of ${session}`;

interface Cycle<Label> {
  readonly nodes: number[];

  /** The different labels of its edges. */
  readonly labels: Label[];
}

/** A directed graph whose edges may have a label. */
class Graph<Label> {
  #size: number;

  /** By edge. */
  readonly #sources: number[] = [];
  readonly #targets: number[] = [];
  readonly #labels: (Label | undefined)[] = [];

  constructor(size: number) {
    this.#size = size;
  }

  addNode(): number {
    return this.#size++;
  }

  addEdge(source: number, target: number, label?: Label): void {
    this.#sources.push(source);
    this.#targets.push(target);
    this.#labels.push(label);
  }

  /**
   * Kahn's algorithm. When it gets stuck, it records a cycle, and goes on without one of its edges.
   * @param isLate whether a node is taken only when no other one is ready
   */
  sort(isLate: (node: number) => boolean): { order: number[]; cycles: Cycle<Label>[] } {
    const outgoing = edgesByNode(this.#sources, this.#size);
    const incoming = edgesByNode(this.#targets, this.#size);
    const isOpen = new Uint8Array(this.#sources.length).fill(1);
    const waitsFor = Int32Array.from({ length: this.#size }, (_, node) => incoming(node).length);

    const ready: number[] = [];
    const late: number[] = [];
    const offer = (node: number): void => {
      if (waitsFor[node] === 0) (isLate(node) ? late : ready).push(node);
    };
    const close = (edge: number): void => {
      if (isOpen[edge] === 0) return;
      isOpen[edge] = 0;
      waitsFor[this.#targets[edge]!]!--;
      offer(this.#targets[edge]!);
    };
    for (let node = 0; node < this.#size; node++) offer(node);

    const order: number[] = [];
    const cycles: Cycle<Label>[] = [];
    let firstWaiting = 0;
    while (order.length < this.#size && cycles.length < MAX_CYCLES) {
      const node = ready.pop() ?? late.shift();
      if (node !== undefined) {
        order.push(node);
        for (const edge of outgoing(node)) close(edge);
        continue;
      }

      while (waitsFor[firstWaiting] === 0) firstWaiting++;
      const edges = this.#cycleBefore(
        firstWaiting,
        (to) => incoming(to).find((e) => isOpen[e] === 1)!,
      );
      const labelled = edges.filter((edge) => this.#labels[edge] !== undefined);
      cycles.push({
        nodes: edges.map((edge) => this.#sources[edge]!),
        labels: [...new Set(labelled.map((edge) => this.#labels[edge]!))],
      });
      close(labelled[0] ?? edges[0]!);
    }
    return { order, cycles };
  }

  /** Follows edges backwards until a node comes again, and returns the edges of that cycle. */
  #cycleBefore(start: number, edgeTo: (node: number) => number): number[] {
    const edges: number[] = [];
    const positions = new Map<number, number>();

    let node = start;
    while (!positions.has(node)) {
      positions.set(node, edges.length);
      edges.push(edgeTo(node));
      node = this.#sources[edges.at(-1)!]!;
    }
    return edges.slice(positions.get(node));
  }
}

/** Returns a function that lists the edges with a given node at one end. `ends` is by edge. */
function edgesByNode(ends: readonly number[], size: number): (node: number) => Int32Array {
  const starts = new Int32Array(size + 1);
  for (const node of ends) starts[node + 1]!++;
  for (let node = 0; node < size; node++) starts[node + 1]! += starts[node]!;

  const next = starts.slice();
  const edges = new Int32Array(ends.length);
  for (const [edge, node] of ends.entries()) edges[next[node]!++] = edge;

  return (node) => edges.subarray(starts[node], starts[node + 1]);
}
