import { epochOf, type Zxid } from "../../../spec/vocabulary.ts";

/** The data that an event has from the packet or fact that caused it. */
export function carried(event: string, zxid: number): readonly [name: string, value: number | undefined] {
  switch (event) {
    case "LEADERINFO":
    case "NEWLEADER":
      return ["epoch", epochOf(zxid as Zxid)];
    case "FOLLOWERINFO":
    case "OBSERVERINFO":
      return ["acceptedEpoch", epochOf(zxid as Zxid)];
    case "DIFF":
    case "TRUNC":
    case "SNAP":
    case "ACK":
      return ["zxid", zxid];
    case "ACKEPOCH":
      return ["lastZxid", zxid];
    case "LOG_APPENDED":
      return ["upTo", zxid];
    default:
      return ["zxid", undefined];
  }
}
