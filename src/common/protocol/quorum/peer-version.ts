/**
 * What a peer is: one of Apache's servers, or one of Zoetrope's in some version of the protocol
 * between servers. Only this file infers that from a message.
 *
 * A server names its version in its votes, and in its first packet on a connection between a leader
 * and a learner. Version 1 names none, so it is recognized by its other additions.
 */
import type { Notification } from "./notification.ts";

/** Rises with each release that its peers must tell from the previous one. */
export type PeerVersion = number;

export const APACHE: PeerVersion = 0;
export const FIRST_VERSION: PeerVersion = 1;
export const OWN_VERSION: PeerVersion = 2;

/** A comment line for the data of FOLLOWERINFO, OBSERVERINFO and LEADERINFO. */
export const VERSION_LINE = `\n#version=${OWN_VERSION}`;

/**
 * The version that the data of a handshake packet shows. A leader of version 1 adds nothing to
 * LEADERINFO and DIFF, so it looks like Apache's until its TRUNC, SNAP or NEWLEADER.
 */
export function versionOfPacket(data: Buffer | null): PeerVersion {
  const text = data?.toString("latin1") ?? "";
  const [, named] = /\n#version=(\d{1,9})/.exec(text) ?? [];
  if (named !== undefined) return Number(named);

  return /\n#(?:ensemble|lineage)=/.test(text) ? FIRST_VERSION : APACHE;
}

export function versionOfVote({ sender, senderVersion }: Notification): PeerVersion {
  return senderVersion ?? (sender === undefined ? APACHE : FIRST_VERSION);
}
