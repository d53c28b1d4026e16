/**
 * Publishes client activity through `node:diagnostics_channel`, for tracers such as OpenTelemetry.
 * Messages are created only if somebody has subscribed.
 *
 * - `zoetrope:request`: every answer, as RequestDiagnostics
 * - `zoetrope:state`: every change of a client's state, as StateDiagnostics
 */
import { channel } from "node:diagnostics_channel";
import { opName } from "../common/protocol/opcodes.ts";
import type { ClientObserver, ConnectionInfo } from "./observer.ts";

export interface RequestDiagnostics extends ConnectionInfo {
  /** Name of the operation, such as "getData". */
  readonly operation: string;
  readonly path: string | null;
  /** ErrorCode; 0 for success. */
  readonly err: number;
  /** Time from the call to the answer in ms. */
  readonly durationMs: number;
}

export interface StateDiagnostics extends ConnectionInfo {
  readonly state: string;
}

const requests = channel("zoetrope:request");
const states = channel("zoetrope:state");

/**
 * Combines the diagnostics, which are active only while somebody has subscribed, with the
 * application's own observer, if any.
 */
export function diagnosticsObserver(
  nowMs: () => number,
  own: ClientObserver | undefined,
): ClientObserver {
  const startedMs = new Map<number, number>();
  const requested: ClientObserver["requested"] = (request) => {
    own?.requested?.(request);
    if (requests.hasSubscribers) startedMs.set(request.xid, nowMs());
  };
  const replied: ClientObserver["replied"] = (reply) => {
    own?.replied?.(reply);
    const started = startedMs.get(reply.xid);
    startedMs.delete(reply.xid);
    if (started === undefined) return;
    const { xid: _, zxid: __, op, ...rest } = reply;
    requests.publish({
      ...rest,
      operation: opName(op),
      durationMs: nowMs() - started,
    } satisfies RequestDiagnostics);
  };
  return {
    get requested() {
      return own?.requested !== undefined || requests.hasSubscribers ? requested : undefined;
    },
    get replied() {
      return own?.replied !== undefined || startedMs.size > 0 ? replied : undefined;
    },
    ignored: (outcome) => own?.ignored?.(outcome),
    notified: (...told) => own?.notified?.(...told),
    stateChanged: (state, connection) => {
      own?.stateChanged?.(state, connection);
      if (states.hasSubscribers) {
        states.publish({ ...connection, state } satisfies StateDiagnostics);
      }
    },
  };
}
