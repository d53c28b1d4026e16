/**
 * Keeps a server from starting empty beside its own data.
 *
 * A path with characters outside ASCII names different directories for different readers of the
 * same zoo.cfg. Zoetrope reads the file as UTF-8. Apache ZooKeeper reads it as Latin-1, and then
 * encodes the path by its locale. So `données` in a UTF-8 file is `donnÃ©es` or `donn??es` there.
 * Quotes and a trailing comment are a part of the path for both, which its author may not expect.
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import type { ServerConfig } from "../../server/config/config.ts";
import { escapedValue, lastValueOf } from "../../server/config/properties.ts";
import { codeOf, StartError } from "../start-error.ts";

const NOT_ASCII = /\P{ASCII}/gu;

/** What a byte becomes if it is not valid UTF-8. */
const UNDECODABLE = "\ufffd";

/**
 * Checks that no other reading of `dataDir` or `dataLogDir` in this zoo.cfg has data.
 * @returns warnings about paths that Apache ZooKeeper would not find after a rollback
 * @throws StartError
 */
export function checkDataLocation(file: string, config: ServerConfig): string[] {
  const warnings: string[] = [];

  for (const key of ["dataDir", "dataLogDir"]) {
    const path = lastValueOf(config.text, key);
    if (path === undefined) continue;

    const isAscii = path.search(NOT_ASCII) < 0;
    const apachePath = isAscii ? path : (lastValueOf(readFileSync(file, "latin1"), key) ?? path);
    const elsewhere = otherReadings(path, apachePath).find(
      (other) => hasData(other) && !isSameDirectory(other, path),
    );
    if (elsewhere !== undefined) {
      throw new StartError(
        "DATA_ELSEWHERE",
        `${file}: ${key} is ${path}, but there is data in ${elsewhere}, which is another ` +
          "reading of that line. Give the directory that has your data a name in ASCII, and set " +
          `${key} to that name, without quotes or a comment.`,
      );
    }

    // Such a path is not the one that the operator meant. It is used only if it has data already.
    if (path.includes(UNDECODABLE) && !hasData(path)) {
      throw new StartError(
        "BAD_ENCODING",
        `${file}: ${key}=${path} is not valid UTF-8. Write it as ${escapedValue(apachePath)}, ` +
          "or use a name in ASCII.",
      );
    }

    if (apachePath !== path) {
      warnings.push(
        `${file}: Apache ZooKeeper would not find ${key}, because it reads this file as Latin-1. ` +
          `Before a rollback, write ${key}=${escapedValue(path)}.`,
      );
    }
  }

  return warnings;
}

/** The directories that a server may have used for this setting, as the bytes of their paths. */
function otherReadings(path: string, apachePath: string): Buffer[] {
  // The operator may have converted the file since, so the readings of both encodings count.
  const apachePaths = [apachePath, path, Buffer.from(path).toString("latin1")];

  return [
    // Apache ZooKeeper in a UTF-8 locale, in a Latin-1 locale, and in the locale C.
    ...apachePaths.flatMap((each) => [
      Buffer.from(each),
      Buffer.from(each, "latin1"),
      Buffer.from(each.replace(NOT_ASCII, "?")),
    ]),

    // Earlier versions of Zoetrope, which accepted a Latin-1 file and trimmed Unicode spaces.
    Buffer.from(path.replace(NOT_ASCII, UNDECODABLE)),
    Buffer.from(path.trim()),

    // The same line before somebody added a comment or quotes.
    Buffer.from(path.replace(/\s+#.*/, "").replace(/^(["'])(.+)\1$/, "$2")),
  ];
}

/** Whether the data directory has a log or a snapshot. */
export function hasData(dataDir: string | Buffer): boolean {
  try {
    const names = readdirSync(Buffer.concat([Buffer.from(dataDir), Buffer.from("/version-2")]));
    return names.some((name) => /^(log|snapshot)\./.test(name));
  } catch (error) {
    // Data that this user may not read is data too.
    return codeOf(error) === "EACCES";
  }
}

/** Whether both paths lead to one directory, for example through a symbolic link. */
function isSameDirectory(one: Buffer, other: string): boolean {
  try {
    const first = statSync(one, { bigint: true });
    const second = statSync(other, { bigint: true });
    return first.dev === second.dev && first.ino === second.ino;
  } catch {
    return one.equals(Buffer.from(other));
  }
}
