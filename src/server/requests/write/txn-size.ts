/**
 * Maximum size of a txn. Apache ZooKeeper reads no record, from its log or from a leader, that is
 * longer than jute.maxbuffer plus jute.maxbuffer.extrasize (BinaryInputArchive.checkLength), but it
 * writes longer ones, and then cannot start. Here the limit is enforced when a txn is created;
 * reading has no limit.
 */
import type { ServingConfig } from "../base/serving-options.ts";

/** A txn may always exceed `jute.maxbuffer` by this much, whatever the extra size is set to. */
const MIN_EXTRA_BYTES = 1024;

/**
 * Minimum for the size limit of a learner's packets, because another server of the ensemble may
 * have higher limits.
 */
const MIN_PACKET_BYTES = 64 * 2 ** 20;

type Limits = Pick<ServingConfig, "juteMaxBuffer" | "juteMaxBufferExtra">;

/**
 * Size of the longest txn entry (header, record, digest) that every server with these settings can
 * read.
 */
export function maxTxnBytes({ juteMaxBuffer, juteMaxBufferExtra }: Limits): number {
  return juteMaxBuffer + Math.max(juteMaxBufferExtra ?? juteMaxBuffer, MIN_EXTRA_BYTES);
}

/**
 * Size of the longest packet that a leader accepts from a learner: a client's request with the
 * client's identities.
 */
export function maxLearnerPacketBytes(limits: Limits): number {
  return Math.max(MIN_PACKET_BYTES, 2 * maxTxnBytes(limits));
}
