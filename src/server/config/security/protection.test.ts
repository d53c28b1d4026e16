import { expect, test } from "vitest";
import { parseConfig } from "../config.ts";
import { systemProperties } from "../properties.ts";

const BASE = "dataDir=/data\nclientPort=2181\n";
const DEMAND = "sessionRequireClientSASLAuth";

const withFlag = (flag: string) =>
  parseConfig(BASE, "zoo.cfg", undefined, systemProperties([flag]));

test.each([
  `export ${DEMAND}=true`,
  `${DEMAND}\uff1dtrue`,
  `4lw.commands.whitelist=srvr\\\n${DEMAND}=true`,
  `4lw.commands.whitelist=srvr ${DEMAND} = true`,
  "set enforce.auth.enabled=true",
  "maxClientCnxns=60 sslQuorum=true",
])("a protection inside another setting stops the start: %j", (lines) => {
  expect(() => parseConfig(BASE + lines, "zoo.cfg")).toThrow("a part of another setting");
});

test("so does a flag whose separator is a colon", () => {
  expect(() => withFlag(`-Dzookeeper.${DEMAND}:true`)).toThrow("a part of another setting");
});

test("a protection without a value stops the start, because it may be meant to be on", () => {
  expect(() => withFlag(`-Dzookeeper.${DEMAND}`)).toThrow(DEMAND);
  expect(() => parseConfig(`${BASE}enforce.auth.enabled=`, "zoo.cfg")).toThrow("true or false");
});

test.each([`note=${DEMAND}=false`, "plugin.url=jdbc:x?requireSSL=true", "note=skipACL=true"])(
  "other text in a value is no reason to refuse: %s",
  (line) => {
    expect(parseConfig(BASE + line, "zoo.cfg").config.clientPort).toBe(2181);
  },
);
