/** Commands of Zoetrope for the user to paste, wherever it is installed. */
import { relative } from "node:path";
import { quoted } from "../common/untrusted-text.ts";

/** A line for a POSIX shell in the current directory that runs this program with the arguments. */
export function ownCommand(...args: readonly string[]): string {
  const program = process.argv[1]!;
  const path = relative(process.cwd(), program);
  const isBelow = path.includes("/") && !path.startsWith("../");
  return quoted(isBelow ? path : program, ...args);
}
