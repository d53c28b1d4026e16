/**
 * A pod of the Helm chart, and how the ensemble follows the StatefulSet
 * (docs/decisions/0025-pods-join-and-leave-by-themselves.md).
 *
 * The servers 1 to 3 are the *founders*: they are always voters. Each further server adds itself by
 * a reconfig when it runs, and removes itself when it is stopped. So no pod needs to know why it is
 * started or stopped, and none needs Kubernetes's API.
 */
import { hostname } from "node:os";
import { refusal } from "../container/image.ts";

export const FOUNDERS: readonly number[] = [1, 2, 3];

export const isFounder = (id: number): boolean => FOUNDERS.includes(id);

/** A file in the pod's memory, with the password for reconfigs at the pod's own server. */
export const PASSWORD_FILE = "/dev/shm/zoetrope-pod-password";
export const POD_USER = "zoetrope-pod";

export class Pod {
  /** The name of the StatefulSet. */
  readonly set: string;

  /** The server's id, which is the number of the pod, counted from 1. */
  readonly id: number;

  /** The chart's value `servers`. A server with a higher id is an observer. */
  readonly servers: number;

  /** @throws StartError if this is no pod of the chart */
  constructor(name = hostname(), servers = process.env["ZOETROPE_SERVERS"]) {
    const [, set, number] = /^(.+)-(\d+)$/.exec(name) ?? [];
    if (set === undefined || !/^[1-9]$/.test(servers ?? "")) {
      throw refusal("This command works only in a pod of Zoetrope's Helm chart.");
    }

    this.set = set;
    this.id = Number(number) + 1;
    this.servers = Number(servers);
  }

  get isStandalone(): boolean {
    return this.servers === 1;
  }

  nameOf(id: number): string {
    return `${this.set}-${id - 1}`;
  }

  hostOf(id: number): string {
    return `${this.nameOf(id)}.${this.set}-servers`;
  }

  /** The line has no client port, so that turning TLS on or off does not change the members. */
  lineOf(id: number, kind: "participant" | "observer"): string {
    return `server.${id}=${this.hostOf(id)}:2888:3888:${kind}`;
  }
}
