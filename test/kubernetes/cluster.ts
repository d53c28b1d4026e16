/** The cluster that node.sh has started, as a program inside its namespaces uses it. */
import { createSocket } from "node:dgram";
import { chmodSync, mkdirSync } from "node:fs";
import { get } from "node:https";
import { resolve } from "node:path";
import { json } from "node:stream/consumers";
import { execa } from "execa";

// biome-ignore lint/suspicious/noExplicitAny: objects of Kubernetes
export type Resource = any;

const NODE_ADDRESS = "192.0.2.1";

export async function kubectl(command: string, input = ""): Promise<string> {
  return (await execa("kubectl", command.split(" "), { input })).stdout;
}

/** Reads an object or a list. Unlike kubectl, this is cheap enough for polling. */
export function read(path: string): Promise<Resource> {
  const options = { rejectUnauthorized: false, headers: { authorization: "Bearer token" } };
  return new Promise((resolve, reject) => {
    const request = get(`https://127.0.0.1:6443/${path}`, options);
    request.on("response", (response) => resolve(json(response))).on("error", reject);
  });
}

export async function pods(): Promise<Resource[]> {
  return (await read("api/v1/namespaces/default/pods")).items;
}

/** Stands in for a provisioner: makes empty volumes, which any claim can take. */
export async function createVolumes(count: number): Promise<void> {
  const node = { key: "kubernetes.io/hostname", operator: "Exists" };

  const items = Array.from({ length: count }, (_, at) => {
    const path = resolve(`volumes/${at}`);
    mkdirSync(path, { recursive: true });
    chmodSync(path, 0o777);

    return {
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: `volume-${at}` },
      spec: {
        capacity: { storage: "10Gi" },
        accessModes: ["ReadWriteOnce"],
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [node] }] } },
      },
    };
  });
  await kubectl("apply -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

/** Stands in for CoreDNS: knows the pods of headless Services, as their EndpointSlices do. */
export function serveNames(): void {
  const socket = createSocket("udp4");

  socket.on("message", async (query, sender) => {
    const labels: string[] = [];
    let end = 12;
    for (; query[end]! > 0; end += query[end]! + 1) {
      labels.push(query.toString("latin1", end + 1, end + 1 + query[end]!));
    }

    const question = query.subarray(0, end + 5);
    const records = await lookUp(labels.join("."));
    socket.send(answerTo(question, records), sender.port, sender.address);
  });

  socket.bind(53, NODE_ADDRESS).unref();
}

interface DnsRecord {
  readonly type: number;
  readonly data: Buffer;
}

let lookUp = recordsOf;

/** Until the result is disposed of, DNS repeats each answer for this long, also "no such name". */
export function cacheNames(ms: number): Disposable {
  const cache = new Map<string, Promise<DnsRecord[]>>();
  lookUp = (name) => {
    if (!cache.has(name)) {
      cache.set(name, recordsOf(name));
      setTimeout(() => cache.delete(name), ms).unref();
    }
    return cache.get(name)!;
  };

  return {
    [Symbol.dispose]() {
      lookUp = recordsOf;
    },
  };
}

/** The address of a pod's name, or the name for a reverse lookup of its address. */
async function recordsOf(name: string): Promise<DnsRecord[]> {
  const TYPE_A = 1;
  const TYPE_PTR = 12;
  if (!/\.default\.svc\.cluster\.local$|\.in-addr\.arpa$/.test(name)) return [];

  const { items } = await read("apis/discovery.k8s.io/v1/endpointslices");
  const records: DnsRecord[] = [];

  for (const { metadata, endpoints } of items) {
    for (const { hostname, conditions, addresses } of endpoints ?? []) {
      if (hostname === undefined || !conditions.ready) continue;

      const service = metadata.labels["kubernetes.io/service-name"];
      const labels = [hostname, service, "default", "svc", "cluster", "local"];
      const bytes: number[] = addresses[0].split(".").map(Number);

      if (name === labels.join(".")) records.push({ type: TYPE_A, data: Buffer.from(bytes) });
      if (name === `${bytes.toReversed().join(".")}.in-addr.arpa`) {
        const encoded = labels.map((label) => String.fromCharCode(label.length) + label).join("");
        records.push({ type: TYPE_PTR, data: Buffer.from(`${encoded}\0`) });
      }
    }
  }
  return records;
}

/** @param question the header of a query and its first question (RFC 1035) */
function answerTo(question: Buffer, records: readonly DnsRecord[]): Buffer {
  const FOUND = 0x8580;
  const NO_SUCH_NAME = 0x8583;
  const record = records.find(({ type }) => type === question.readUInt16BE(question.length - 4));

  const head = Buffer.from(question);
  head.writeUInt16BE(records.length === 0 ? NO_SUCH_NAME : FOUND, 2);
  head.fill(0, 6, 12).writeUInt16BE(record === undefined ? 0 : 1, 6);
  if (record === undefined) return head;

  // The name of the question, the type, class IN, five seconds to live, and the length of the data.
  const fields = [0xc0, 12, 0, record.type, 0, 1, 0, 0, 0, 5, 0, record.data.length];
  return Buffer.concat([head, Buffer.from(fields), record.data]);
}
