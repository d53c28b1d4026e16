/**
 * Writes the audit log, which records who changed what (`audit.enable`). Its lines go to the file
 * that `zoetrope.auditFile` names, or else to standard output.
 */

import type { Logger } from "../../common/io/environment.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { type AuditEvent, auditLine } from "../../server/requests/audit.ts";
import { LineFile } from "../disk/line-file.ts";
import { processLogFormat } from "./logger.ts";

export interface AuditLog {
  /** Adds a line, which is buffered until `flush`. */
  add(event: AuditEvent): void;
  /** Called at the end of each turn of the event loop, so that many lines need only one write. */
  flush(): void;
  close(): void;
}

/** Opens the audit log in the place and the format that the settings ask for. */
export function openAuditLog(config: ServerConfig, logger: Logger): AuditLog {
  // Lines of text must not come between those of a log in JSON.
  const sharesJsonLog = config.auditFile === null && processLogFormat() === "json";
  const isJson = config.auditFormat === "json" || sharesJsonLog;

  // Many events share a millisecond, so its text is formatted only once.
  let timeMs = 0;
  let time = "";

  const line = (event: AuditEvent): string => {
    const nowMs = Date.now();
    if (nowMs !== timeMs) time = new Date(nowMs).toISOString();
    timeMs = nowMs;

    return isJson
      ? `${escapeControls(JSON.stringify({ time, ...event }))}\n`
      : `${time} INFO  audit ${auditLine(event)}\n`;
  };

  const out =
    config.auditFile === null
      ? new StandardOutput()
      : new LineFile(config.auditFile, "audit file", logger, print);

  return {
    add: (event) => out.add(line(event)),
    flush: () => out.flush(),
    close: () => out.close(),
  };
}

function print(lines: string): void {
  process.stdout.write(lines);
}

/** Buffers lines like a `LineFile`, but prints them. */
class StandardOutput {
  #lines = "";

  add(line: string): void {
    this.#lines += line;
  }

  flush(): void {
    if (this.#lines === "") return;
    print(this.#lines);
    this.#lines = "";
  }

  close(): void {
    this.flush();
  }
}
