import { expect, test } from "vitest";
import type { ServerId, Vote } from "../../../../spec/vocabulary.ts";
import { JuteReader } from "../jute/jute-reader.ts";
import { JuteWriter } from "../jute/jute-writer.ts";
import { type Notification, readNotification, writeNotification } from "./notification.ts";
import { APACHE, versionOfPacket, versionOfVote } from "./peer-version.ts";

const VOTE = { leader: 1, zxid: 5, electionEpoch: 2, peerEpoch: 1 } as Vote;
const OURS = { sender: { sid: 1 as ServerId, ensemble: null }, pastVoters: [1 as ServerId] };

test.for<[number, Partial<Notification>]>([
  [APACHE, {}],
  [1, OURS],
  [2, { ...OURS, senderVersion: 2 }],
  [3, { ...OURS, wantsHeartbeats: true, senderVersion: 3 }],
])("a vote shows the version %i", ([version, extensions]) => {
  const writer = new JuteWriter();
  const notification: Notification = { state: "LOOKING", vote: VOTE, version: 2, config: "" };
  writeNotification(writer, { ...notification, ...extensions });
  const withoutLength = writer.take().subarray(4);

  expect(versionOfVote(readNotification(new JuteReader(withoutLength)))).toBe(version);
});

test.for<[number, string]>([
  [APACHE, "server.1=a:1:2:participant\nversion=100000000"],
  [1, "version=0\n#secret=none\n#ensemble=none"],
  [1, "\n#lineage=end 0 none\n#sender=same elected current"],
  [2, "\0\x01\0\0\n#version=2"],
  [3, "\n#version=3\n#lineage=end 0 none\n#secret=none\n#ensemble=none"],
])("a packet shows the version %i: %j", ([version, text]) => {
  expect(versionOfPacket(Buffer.from(text))).toBe(version);
});
