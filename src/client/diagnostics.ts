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

/** A message on the diagnostics channel `zoetrope:request`: a request has ended. */
export interface RequestDiagnostics extends ConnectionInfo {
  /** Name of the operation, such as "getData". */
  readonly operation: string;
  /** The path as passed by the application; null for operations without one. */
  readonly path: string | null;
  /** ErrorCode; 0 for success. */
  readonly err: number;
  /** Time from the call to the answer in ms. */
  readonly durationMs: number;
}

/** A message on the diagnostics channel `zoetrope:state`: a client has entered another phase. */
export interface StateDiagnostics extends ConnectionInfo {
  /** The new `ClientPhase`, such as "connected". */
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
  observer: ClientObserver | undefined,
): ClientObserver {
  const startMsByXid = new Map<number, number>();

  const requested: ClientObserver["requested"] = (request) => {
    observer?.requested?.(request);
    if (requests.hasSubscribers) startMsByXid.set(request.xid, nowMs());
  };

  const replied: ClientObserver["replied"] = (reply) => {
    observer?.replied?.(reply);

    const startMs = startMsByXid.get(reply.xid);
    startMsByXid.delete(reply.xid);
    if (startMs === undefined) return;

    const { xid: _xid, zxid: _zxid, op, ...published } = reply;
    requests.publish({
      ...published,
      operation: opName(op),
      durationMs: nowMs() - startMs,
    } satisfies RequestDiagnostics);
  };

  return {
    // These two are undefined while nobody listens, so that the client does not create their
    // arguments for each request.
    get requested() {
      return observer?.requested !== undefined || requests.hasSubscribers ? requested : undefined;
    },
    get replied() {
      return observer?.replied !== undefined || startMsByXid.size > 0 ? replied : undefined;
    },

    ignored: (outcome) => observer?.ignored?.(outcome),
    notified: (event, zxid, connection) => observer?.notified?.(event, zxid, connection),
    stateChanged: (state, connection) => {
      observer?.stateChanged?.(state, connection);
      if (states.hasSubscribers) {
        states.publish({ ...connection, state } satisfies StateDiagnostics);
      }
    },
  };
}
