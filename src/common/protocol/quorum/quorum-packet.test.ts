import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  arbitraryOf,
  cut,
  cutsArbitrary,
  zxidArbitrary,
} from "../../../../harness/wire/arbitrary-records.ts";
import { ZERO_ZXID } from "../../../../spec/vocabulary.ts";
import { JuteError, JuteReader } from "../jute/jute-reader.ts";
import { JuteWriter } from "../jute/jute-writer.ts";
import { IdRecord, LearnerInfo } from "../records.ts";
import { decodeTxn } from "../txn.ts";
import {
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  packetName,
  type QuorumPacket,
  QuorumPacketDecoder,
  SNAP_SIGNATURE,
  writeQuorumPacket,
} from "./quorum-packet.ts";

const packetArbitrary: fc.Arbitrary<QuorumPacket> = fc.record({
  type: fc.constantFrom(...Object.values(PacketType)),
  zxid: zxidArbitrary,
  data: fc.option(fc.uint8Array({ maxLength: 90 }).map((bytes) => Buffer.from(bytes))),
  authinfo: fc.option(fc.array(arbitraryOf(IdRecord), { maxLength: 3 })),
});

function encode(...packets: readonly QuorumPacket[]): Buffer {
  const writer = new JuteWriter();
  for (const { type, zxid, data, authinfo } of packets) {
    writeQuorumPacket(writer, type, zxid, data, authinfo);
  }
  return writer.take();
}

/** The packets; if the stream ended in an error, also its code. */
function decode(chunks: readonly Buffer[], limit?: number): unknown[] {
  const decoder = new QuorumPacketDecoder(limit);
  const packets: unknown[] = [];

  try {
    for (const chunk of chunks) {
      decoder.push(chunk);
      for (let packet = decoder.next(); packet !== null; packet = decoder.next()) {
        packets.push({ ...packet });
      }
    }
  } catch (error) {
    expect(error).toBeInstanceOf(JuteError);
    expect(() => decoder.next()).toThrow(error as JuteError);
    packets.push((error as JuteError).code);
  }

  return packets;
}

test("packets are complete however the stream was divided", async () => {
  await fc.assert(
    fc.property(fc.array(packetArbitrary, { maxLength: 8 }), cutsArbitrary, (packets, sizes) => {
      expect(decode(cut(encode(...packets), sizes))).toEqual(packets);
    }),
  );
});

test("frames are complete even if the memory of chunks is reused", async () => {
  await fc.assert(
    fc.property(fc.array(packetArbitrary, { maxLength: 8 }), cutsArbitrary, (packets, sizes) => {
      const decoder = new QuorumPacketDecoder();
      const seen: QuorumPacket[] = [];

      for (const chunk of cut(encode(...packets), sizes)) {
        const lent = Buffer.from(chunk);
        decoder.push(lent);
        for (let packet = decoder.next(); packet !== null; packet = decoder.next()) {
          seen.push({ ...packet, data: packet.data === null ? null : Buffer.from(packet.data) });
        }
        decoder.copyUnread();
        lent.fill(0xa5);
      }

      expect(seen).toEqual(packets);
    }),
  );
});

test("invalid input causes the same packets and the same error however it was divided", async () => {
  await fc.assert(
    fc.property(
      packetArbitrary,
      fc.uint8Array({ maxLength: 120 }),
      cutsArbitrary,
      (packet, garbage, sizes) => {
        const bytes = Buffer.concat([encode(packet), garbage]);
        expect(decode(cut(bytes, sizes), 200)).toEqual(decode([bytes], 200));
      },
    ),
  );
});

test("a packet without data and ids has 20 bytes", () => {
  const bytes = encode({
    type: PacketType.UPTODATE,
    zxid: -1 as never,
    data: null,
    authinfo: null,
  });
  expect(bytes.toString("hex")).toBe("0000000cffffffffffffffffffffffffffffffff");
});

describe("refusals", () => {
  const head = "000000010000000000000001";
  test.each([
    ["data above the limit", `${head}00000009`, "BAD_LENGTH"],
    ["data of negative length", `${head}fffffffe`, "BAD_LENGTH"],
    ["more ids than anyone has", `${head}ffffffff7fffffff`, "BAD_LENGTH"],
    ["an id above the limit", `${head}ffffffff0000000100000009`, "BAD_LENGTH"],
    ["a zxid beyond the safe integers", "000000017fffffffffffffffffffffff", "OUT_OF_RANGE"],
  ])("%s", (_name, hex, code) => {
    expect(decode([Buffer.from(hex, "hex")], 8)).toEqual([code]);
  });
});

test("a learner accepts any txn of its leader, and requests of clients with many ids", () => {
  const data = Buffer.alloc(3_000_000);
  const authinfo = Array.from({ length: 5000 }, (_, i) => ({
    scheme: "digest",
    id: `user${i}:hash`,
  }));
  const packets = [
    { type: PacketType.PROPOSAL, zxid: 1 as never, data, authinfo: null },
    { type: PacketType.REQUEST, zxid: -1 as never, data, authinfo },
  ];
  const decoder = new QuorumPacketDecoder();

  for (const packet of packets) {
    decoder.push(encode(packet));
    const { data: read, authinfo: ids, ...others } = decoder.next()!;
    expect({ ...others, bytes: read?.length, ids: ids?.length }).toEqual({
      type: packet.type,
      zxid: packet.zxid,
      bytes: data.length,
      ids: packet.authinfo?.length,
    });
  }
});

test("packet types have names", () => {
  expect(packetName(PacketType.COMMITANDACTIVATE)).toBe("COMMITANDACTIVATE");
  expect(packetName(77)).toBe("UNKNOWN(77)");
});

test("LearnerInfo has three lengths, depending on the learner's version", () => {
  const read = (hex: string) => LearnerInfo.read(new JuteReader(Buffer.from(hex, "hex")));
  const sid = "0000000000000003";
  const protocol = "00010000";
  const config = "0000000100000004";
  expect(read(sid!)).toEqual({ serverid: 3, protocolVersion: null, configVersion: null });
  expect(read(`${sid}${protocol}`)).toEqual({
    serverid: 3,
    protocolVersion: LEARNER_PROTOCOL_VERSION,
    configVersion: null,
  });
  expect(read(`${sid}${protocol}${config}`).configVersion).toBe(0x100000004);
});

describe("what a leader of Apache ZooKeeper 3.8.0 sent to a learner", () => {
  const captured = JSON.parse(
    readFileSync(new URL("../fixtures/ensemble-streams.json", import.meta.url), "utf8"),
  );
  const stream = Buffer.from(captured.leaderToLearner, "hex");

  /** All packets; the raw stream after SNAP is returned separately. */
  function follow(chunks: readonly Buffer[]): { packets: QuorumPacket[]; snapshot: Buffer } {
    const decoder = new QuorumPacketDecoder();
    const packets: QuorumPacket[] = [];
    let raw: Buffer | null = null;
    let snapshot: Buffer = Buffer.alloc(0);

    for (const chunk of chunks) {
      if (raw === null) {
        decoder.push(chunk);
      } else {
        raw = Buffer.concat([raw, chunk]);
      }

      for (;;) {
        const end = raw === null ? -1 : raw.indexOf(SNAP_SIGNATURE);
        if (raw !== null && end < 0) break;
        if (raw !== null) {
          snapshot = raw.subarray(0, end - 4);
          decoder.push(raw.subarray(end + SNAP_SIGNATURE.length));
          raw = null;
        }

        const packet = decoder.next();
        if (packet === null) break;
        packets.push({ ...packet });
        if (packet.type === PacketType.SNAP) raw = decoder.takeRest();
      }
    }

    return { packets, snapshot };
  }

  const { packets, snapshot } = follow([stream]);

  test("announces the epoch, sends a snapshot and serves", () => {
    const names = packets
      .map((packet) => packetName(packet.type))
      .filter((name) => name !== "PING");
    expect(names.slice(0, 4)).toEqual(["LEADERINFO", "SNAP", "NEWLEADER", "UPTODATE"]);
    expect(packets[0]).toMatchObject({ zxid: 0x100000000, data: Buffer.from("00010000", "hex") });
    expect(snapshot.subarray(-5).toString("hex")).toBe("000000012f");
  });

  test("every packet is written back byte for byte", () => {
    const [leaderInfo, snap, ...rest] = packets;
    const signature = new JuteWriter();
    signature.ustring(SNAP_SIGNATURE);
    const parts = [encode(leaderInfo!, snap!), snapshot, signature.take(), encode(...rest)];
    expect(Buffer.concat(parts).toString("hex")).toBe(stream.toString("hex"));
  });

  test("its proposals are txn entries, failed writes among them", () => {
    const proposals = packets.filter((packet) => packet.type === PacketType.PROPOSAL);
    const txns = proposals.map((packet) => decodeTxn(packet.data!));
    expect(txns.map((txn) => txn.zxid)).toEqual(proposals.map((packet) => packet.zxid));
    expect(txns.map((txn) => txn.type)).toEqual([-10, 1, -1, 2]);
  });

  test("a sync is answered without an id, at zxid 0", () => {
    expect(packets.filter((packet) => packet.type === PacketType.SYNC)).toMatchObject([
      { zxid: ZERO_ZXID },
    ]);
  });

  test("the raw stream ends at its last byte, however it was divided", async () => {
    await fc.assert(
      fc.property(cutsArbitrary, (sizes) => {
        expect(follow(cut(stream, sizes))).toEqual({ packets, snapshot });
      }),
      { numRuns: 30 },
    );
  });
});
