/** wchs, wchc, wchp: watches of getData and exists on this server (WatchManager.dumpWatches). */
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { question } from "../command.ts";
import { indented } from "../java-format.ts";
import { type Json, Members } from "../json.ts";
import { sessionJson } from "./sessions.ts";

const wchs = question({
  names: ["watch_summary", "wchs"],
  word: "wchs",
  run: ({ watches }) => ({
    sessions: watches.dataWatchingSessions(),
    paths: watches.dataWatchedPaths(),
    watches: watches.dataWatchCount(),
  }),
  text: ({ sessions, paths, watches }) =>
    `${sessions} connections watching ${paths} paths\nTotal watches:${watches}\n`,
  json: ({ sessions, paths, watches }) => ({
    num_connections: sessions,
    num_paths: paths,
    num_total_watches: watches,
  }),
});

const wchc = question({
  names: ["watches", "wchc"],
  word: "wchc",
  run: ({ watches }) => watches.dataWatchesBySession(),
  *text(bySession) {
    for (const [session, paths] of bySession) yield* indented(formatSessionId(session), paths);
    yield "\n";
  },
  json: (bySession) => ({ session_id_to_watched_paths: new Members(bySessionJson(bySession)) }),
});

function* bySessionJson(
  bySession: Iterable<readonly [SessionId, Iterable<string>]>,
): Generator<readonly [string, Json]> {
  for (const [session, paths] of bySession) yield [String(sessionJson(session)), paths];
}

const wchp = question({
  names: ["watches_by_path", "wchp"],
  word: "wchp",
  run: ({ watches }) => watches.dataWatchesByPath(),
  *text(byPath) {
    for (const [path, sessions] of byPath) {
      yield* indented(path, Array.from(sessions, formatSessionId));
    }
    yield "\n";
  },
  json: (byPath) => ({ path_to_session_ids: new Members(byPathJson(byPath)) }),
});

function* byPathJson(
  byPath: Iterable<readonly [string, Iterable<SessionId>]>,
): Generator<readonly [string, Json]> {
  for (const [path, sessions] of byPath) yield [path, Array.from(sessions, sessionJson)];
}

export const WATCH_COMMANDS = [wchs, wchc, wchp];
