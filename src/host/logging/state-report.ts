/** What a server logs for `kill -3`, where Java would print the stacks of its threads. */
import { getHeapStatistics } from "node:v8";
import { formatZxid } from "../../../spec/vocabulary.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { healthOf } from "../../server/admin/health.ts";
import type { ServerView } from "../../server/admin/view.ts";

/** Tells what the server does and what it waits for. It contains no data of clients. */
export function stateReport(view: ServerView): LogMessage {
  const { ok, why } = healthOf(view).ready;

  return {
    level: "info",
    message: "the state of this server",
    data: {
      mode: view.mode() ?? "not serving",
      ready: ok ? true : why,
      leader: view.leaderId(),
      zxid: formatZxid(view.lastProcessedZxid()),
      znodes: view.nodeCount(),
      sessions: view.sessions.count(),
      connections: view.connectionCount(),
      outstanding: view.counters.outstanding,
      residentBytes: view.host.memory().usedBytes,
      heapBytes: getHeapStatistics().used_heap_size,
      troubles: view.troubles(),
      charts: [...view.charts()].map(({ name, state }) => `${name}: ${state}`),
    },
  };
}
