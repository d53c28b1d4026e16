/** Rules about the txns that no write request stands behind. */
import type { ZnodeTree } from "../../spec/models/znode-tree.ts";
import { formatSessionId, formatZxid, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { REFUSAL_CXID, type Txn } from "../../src/common/protocol/txn.ts";
import type { Server } from "../../src/server/server.ts";
import { formatValue } from "./difference.ts";
import type { RuleJudge } from "./rules.ts";

/** The state after all txns before a proposal. */
interface Before {
  readonly tree: ZnodeTree;
  readonly closedSessions: Pick<ReadonlySet<SessionId>, "has">;
}

/** Checks the proposal of a session's creation, expiry or refusal, or of a container's removal. */
export function checkLeaderTxn(
  txn: Txn,
  { tree, closedSessions }: Before,
  { config }: Server,
  verdict: RuleJudge,
): void {
  const { body, sessionId, cxid, time } = txn;
  const proposes = () => describeProposal(txn, config.serverId);

  if (body.type === OpCode.createSession) {
    const isNew = !tree.sessions.has(sessionId) && !closedSessions.has(sessionId);
    verdict.require("SessionIdsAreNew", isNew, proposes);
  } else if (body.type === OpCode.closeSession) {
    const isOpen = tree.sessions.has(sessionId);
    const ifNotOpen = closedSessions.has(sessionId) ? "has ended" : "was never opened";
    verdict.require(
      "SessionExpiresOnce",
      cxid === REFUSAL_CXID ? !isOpen : isOpen,
      () => `${proposes()}, which ${isOpen ? "is open" : ifNotOpen}`,
    );
  } else if (body.type === OpCode.deleteContainer) {
    const isRemovable = tree.isRemovable(body.path, time, config.unusedContainerMs);
    verdict.require("RemovalNotEarly", isRemovable, proposes);
  }
}

export function describeProposal({ body, sessionId, zxid }: Txn, leader: number): string {
  return (
    `s${leader} proposes ${formatValue(body)} at ${formatZxid(zxid)} ` +
    `for session ${formatSessionId(sessionId)}`
  );
}
