/**
 * Decodes the lines of a server's trace for `zoetrope explain`.
 *
 * This is the only way in which the npm package uses the library `effect`, which is too large to be
 * installed with every server. The bundle therefore contains the part of effect that this module
 * needs (scripts/package/bundle.config.ts). Other modules of the package must not import
 * trace.schema.ts or json-files.ts, except for types.
 */
import { TraceLine } from "../../common/telemetry/trace.schema.ts";
import { decodeJson } from "../json-files.ts";

/**
 * Parses and checks one line of a trace. `file` and `lineNumber` (from 1) are for the error.
 * @throws FileFormatError that names the file, the line and the wrong field
 */
export function decodeTraceLine(text: string, file: string, lineNumber: number): TraceLine {
  return decodeJson(TraceLine, text, file, lineNumber);
}
