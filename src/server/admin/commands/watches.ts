/**
 * The operator's commands that list the watches on this server (WatchManager.dumpWatches). As in
 * Apache ZooKeeper, they show only data watches: those set by getData, exists and addWatch.
 *
 * Each command computes a record in `run`, which `text` formats for the four-letter word and `json`
 * for the AdminServer.
 */
import { formatSessionId, type SessionId } from "../../../../spec/vocabulary.ts";
import { query } from "../command.ts";
import { indented } from "../java-format.ts";
import { type Json, Members } from "../json.ts";
import { sessionJson } from "./sessions.ts";

/** How many watches there are. */
const wchs = query({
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

/** The watched paths of each session. */
const wchc = query({
  names: ["watches", "wchc"],
  word: "wchc",
  showsPaths: true,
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

/** The watching sessions of each path. */
const wchp = query({
  names: ["watches_by_path", "wchp"],
  word: "wchp",
  showsPaths: true,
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

/** The commands of this file, for the list of all commands. */
export const WATCH_COMMANDS = [wchs, wchc, wchp];
