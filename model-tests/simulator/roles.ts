import type { Server } from "../../src/server/server.ts";

/** Whether the server observes if and only if its configuration lists it as an observer. */
export const hasListedRole = ({ member, config }: Server): boolean =>
  member.peer.matches("observing") ===
  member.membership.current.servers.some(
    ({ id, kind }) => id === config.serverId && kind === "observer",
  );
