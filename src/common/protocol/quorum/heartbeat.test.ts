import { expect, test } from "vitest";
import type { Epoch, ServerId, Vote, Zxid } from "../../../../spec/vocabulary.ts";
import { JuteWriter } from "../jute/jute-writer.ts";
import { type Heartbeat, writeHeartbeat } from "./heartbeat.ts";
import { ElectionDecoder, writeNotification } from "./notification.ts";

const HEARTBEAT: Heartbeat = {
  leader: null,
  isLooking: true,
  isEstablished: false,
  disk: "busy",
  currentEpoch: -1 as Epoch,
  zxid: -1 as Zxid,
  isQuorumConnected: true,
  hasPreVotes: false,
  isElectable: false,
  hearsUs: true,
  acceptedEpoch: 9 as Epoch,
  since: 5 as Zxid,
  agreed: 7 as Zxid,
  dissent: { zxid: 8 as Zxid, digest: -(2n ** 62n) - 1n },
  beatMs: 100,
  sender: { sid: 2 as ServerId, ensemble: null },
};

function decoded(bytes: Buffer) {
  const decoder = new ElectionDecoder("initiator");
  decoder.push(bytes);
  return [decoder.next(), decoder.next()];
}

test("a vote that asks for heartbeats, and a heartbeat, are read as they were written", () => {
  const vote = { leader: 1, zxid: 5, electionEpoch: 2, peerEpoch: 1 } as Vote;
  const notification = {
    state: "LOOKING",
    vote,
    version: 2,
    config: "",
    wantsHeartbeats: true,
  } as const;

  for (const heartbeat of [
    HEARTBEAT,
    { ...HEARTBEAT, leader: 0 as ServerId, zxid: (2 ** 40) as Zxid, isQuorumConnected: false },
  ]) {
    const writer = new JuteWriter();
    writeNotification(writer, notification);
    writeHeartbeat(writer, heartbeat);
    expect(decoded(writer.take())).toEqual([
      { type: "NOTIFICATION", notification },
      { type: "HEARTBEAT", heartbeat },
    ]);
  }
});

test("a heartbeat without an interval is skipped", () => {
  const writer = new JuteWriter();
  writeHeartbeat(writer, { ...HEARTBEAT, beatMs: 0 });
  expect(decoded(writer.take())[0]?.type).toBe("MALFORMED");
});

test("unknown flags are ignored, so that a later version can add some", () => {
  const writer = new JuteWriter();
  writeHeartbeat(writer, HEARTBEAT);
  const bytes = Buffer.from(writer.take());

  const flagsAt = 12;
  bytes.writeInt32BE(bytes.readInt32BE(flagsAt) | 0b10_000000, flagsAt);
  expect(decoded(bytes)[0]).toEqual({ type: "HEARTBEAT", heartbeat: HEARTBEAT });
});
