/** Answers that several routes of the AdminServer share, in the form of Apache ZooKeeper's. */
import type { IncomingMessage } from "node:http";
import type { HttpAnswer } from "./http-service.ts";

/** Apache's error for a command that needs a serving server. */
export const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";

/** The JSON answer of a command that has failed or is refused. */
export function commandFailure(command: string, status: number, error: string): HttpAnswer {
  const body = `{\n  "command" : "${command}",\n  "error" : ${JSON.stringify(error)}\n}`;
  return { status, headers: { "content-type": "application/json" }, body };
}

/** @param allow the methods that the route accepts, separated by commas */
export function methodNotAllowed(allow: string): HttpAnswer {
  return { status: 405, headers: { allow }, body: "" };
}

/** The answer that Apache's Jetty gives to any method but GET and HEAD; null for these two. */
export function refuseUnlessGet({ method }: IncomingMessage): HttpAnswer | null {
  if (method === "GET" || method === "HEAD") return null;
  return method === "TRACE" ? { status: 403, body: "" } : methodNotAllowed("GET, HEAD");
}
