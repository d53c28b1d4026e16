import { expect, test } from "vitest";
import { StandaloneServer } from "../../../harness/in-memory/standalone-server.ts";
import * as op from "../../../harness/wire/raw-requests.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";

const paths = Array.from({ length: 5000 }, (_, at) => `/a-rather-long-name-${at}`);

test.each([
  ["setWatches", op.setWatches(0, paths, [], [])],
  ["multi", op.multi(paths.slice(-20).map((path) => op.create(path, { data: "x".repeat(2000) })))],
])("a long %s that is cut short is refused", (_, request) => {
  const client = new StandaloneServer().connect();
  expect(client.one(...op.cut(request, 30)).err).toBe(ErrorCode.MARSHALLINGERROR);
});
