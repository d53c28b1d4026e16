/** Writes the audit log to a separate file, or to the operator's log on standard output. */

import type { Logger } from "../../common/io/environment.ts";
import { escapeControls } from "../../common/untrusted-text.ts";
import type { ServerConfig } from "../../server/config/config.ts";
import { type AuditEvent, auditLine } from "../../server/requests/audit.ts";
import { LineFile } from "../disk/line-file.ts";

export interface AuditLog {
  add(event: AuditEvent): void;
  /** Called at the end of a turn, so that many lines need only one write. */
  flush(): void;
  close(): void;
}

export function openAuditLog(config: ServerConfig, logger: Logger): AuditLog {
  let timeMs = 0;
  let time = "";
  const line = (event: AuditEvent): string => {
    const nowMs = Date.now();
    if (nowMs !== timeMs) time = new Date(nowMs).toISOString();
    timeMs = nowMs;
    return config.auditFormat === "json"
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
