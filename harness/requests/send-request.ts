/**
 * Sends any request of the wire protocol through the client library, which offers only some of them
 * and checks their arguments first. The request keeps its place among the client's others, and the
 * library restores its watch after a reconnection. The answer is recorded, and is not returned.
 */

import { Request } from "../../src/client/connection/request.ts";
import type { ZooKeeper } from "../../src/client/index.ts";
import { withChroot } from "../../src/client/replies.ts";
import { WATCH_KINDS, type WatchKind } from "../../src/client/watches.ts";
import { AddWatchMode, OpCode, WatcherType } from "../../src/common/protocol/opcodes.ts";
import {
  decodeResults,
  type Op,
  type Request as WireRequest,
  writeRequest,
} from "../wire/messages.ts";

const KINDS_OF_TYPE: Readonly<Record<number, readonly WatchKind[]>> = {
  [WatcherType.children]: ["child"],
  [WatcherType.data]: ["data", "exist"],
  [WatcherType.persistent]: ["persistent"],
  [WatcherType.persistentRecursive]: ["recursive"],
  [WatcherType.any]: WATCH_KINDS,
};

/** Events are only recorded. */
function ignoreEvent(): void {}

/**
 * Resolves to false if a part of a multi has failed, and otherwise to true.
 * @throws ZooKeeperError
 */
export async function sendRequest(zk: ZooKeeper, wire: WireRequest): Promise<boolean> {
  if (wire.type === OpCode.auth) return zk.addAuth(wire.scheme, wire.auth).then(() => true);

  const path = "path" in wire ? wire.path : null;
  const kind = watchKindOf(wire);
  const request = new Request(wire.type, path, kind && ignoreEvent, kind);

  // The library looks for errors among the results of a multi. It is given none to look at.
  let hasFailedPart = false;
  request.readBody = (reader) => {
    if (wire.type === OpCode.multi) hasFailedPart = decodeResults(reader).some(({ err }) => err);
    return [];
  };

  if (wire.type === OpCode.removeWatches) {
    const serverPath = withChroot(wire.path, zk.chroot);
    const kinds = KINDS_OF_TYPE[wire.kind] ?? [];
    request.onSuccess = () => zk.core.stream.watches.remove(serverPath, kinds, undefined);
  }

  // Without a writer, the connection has already rejected the promise.
  const answered = request.promise();
  const writer = zk.core.open(request);
  if (writer !== null) {
    writeRequest(writer, inChroot(wire, zk.chroot));
    zk.core.seal(request);
  }

  await answered;
  return !hasFailedPart;
}

/** The kind of watch that a request sets; null if it sets none. */
export function watchKindOf(request: WireRequest): WatchKind | null {
  if (request.type === OpCode.addWatch) {
    return request.mode === AddWatchMode.persistent ? "persistent" : "recursive";
  }

  if (!("watch" in request && request.watch)) return null;
  return request.type === OpCode.getData || request.type === OpCode.exists ? "data" : "child";
}

function inChroot<T extends WireRequest | Op>(request: T, chroot: string): T {
  if ("ops" in request) return { ...request, ops: request.ops.map((op) => inChroot(op, chroot)) };
  if ("prefixPath" in request && request.prefixPath !== null) {
    return { ...request, prefixPath: withChroot(request.prefixPath, chroot) };
  }
  return "path" in request ? { ...request, path: withChroot(request.path, chroot) } : request;
}
