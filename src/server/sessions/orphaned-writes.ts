import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../common/protocol/txn.ts";

/**
 * Writes that were submitted to the leader, and whose connection has ended since. Such a write may
 * still be committed. The session's next connection may use the same xid, so the write's txn must
 * not be taken for the answer to that connection's request.
 *
 * Maps each session to the xids of these writes, in the order in which they were submitted.
 */
export class OrphanedWrites extends Map<SessionId, number[]> {
  add(sessionId: SessionId, cxid: number): void {
    const cxids = this.get(sessionId);
    if (cxids === undefined) {
      this.set(sessionId, [cxid]);
    } else {
      cxids.push(cxid);
    }
  }

  /**
   * Returns whether the txn is that of its session's oldest orphaned write, and forgets the write.
   */
  take({ sessionId, cxid }: Txn): boolean {
    const cxids = this.get(sessionId);
    if (cxids === undefined || cxids[0] !== cxid) return false;

    cxids.shift();
    if (cxids.length === 0) this.delete(sessionId);
    return true;
  }
}
