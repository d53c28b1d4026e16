import type { SessionId } from "../../../../spec/vocabulary.ts";
import type { Txn } from "../../../common/protocol/txn.ts";

/**
 * Pending writes whose connection has ended. Their commits must not be mistaken for those of the
 * session's next connection. The map has their xids by session, in the order of their submission.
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

  /** Whether the txn belongs to such a write, which is then removed. */
  take({ sessionId, cxid }: Txn): boolean {
    const cxids = this.get(sessionId);
    if (cxids === undefined || cxids[0] !== cxid) return false;
    cxids.shift();
    if (cxids.length === 0) this.delete(sessionId);
    return true;
  }
}
