/**
 * Makes a production server treat sessions as Apache ZooKeeper does, so that the `servers` searches
 * can cover ensembles with both kinds of servers. The functions patch the server's roles. Roles are
 * created anew after an election, so a run calls them after each step of the server.
 */
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import type { Server } from "../../../src/server/server.ts";

/** The leader confirms a session at once and records no move (Leader.revalidateSession). */
export function leadAsApache({ member }: Server, nowMs: () => number): void {
  const role = member.leaderRole;
  if (role === null) return;
  Object.assign(role, { recordsMoves: false });

  const { primary } = role;
  if (primary === null) return;
  primary.authority.move = (session, owner, answer) =>
    answer(primary.authority.tracker.resume(session, owner, nowMs()));
}

/**
 * The follower passes on every write of its observers, wherever the session is
 * (ObserverMaster.submitLearnerRequest).
 */
export function serveObserversAsApache({ member }: Server): void {
  const { learner } = member.roles;
  const hot = learner?.observers?.hot;
  if (!learner || hot === undefined || changed.has(hot)) return;
  changed.add(hot);

  const request = hot.REQUEST!;
  const REQUEST: typeof request = (handler, packet) => {
    if (packet.data?.readInt32BE(OP_OFFSET) === OpCode.sync) {
      request(handler, packet);
    } else {
      learner.connection.link.send(packet.type, packet.zxid, packet.data, packet.authinfo);
    }
  };
  Object.assign(hot, { REQUEST });
}

const changed = new WeakSet<object>();
/** In a forwarded request, the type follows the session's id and the xid. */
const OP_OFFSET = 12;
