import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readClientConfiguration } from "./client-configuration.ts";

function loginWith(line: string) {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-client-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));

  const jaas = join(directory, "jaas.conf");
  const file = join(directory, "client.cfg");
  writeFileSync(jaas, 'Client { DigestLoginModule required username="a" password="b"; };');
  writeFileSync(file, `java.security.auth.login.config=${jaas}\n${line}`);
  return readClientConfiguration(file).clientOptions.sasl;
}

test.for(["zookeeper.sasl.client=true", "zookeeper.request.timeout=3000"])(
  "a file of zkCli may have %s",
  (line) => {
    expect(loginWith(line)).toEqual({ username: "a", password: "b" });
  },
);

test("zookeeper.sasl.client=false turns authentication off", () => {
  expect(loginWith("zookeeper.sasl.client=false")).toBeUndefined();
});

test.for(["zookeeper.sasl.client=yes", "zookeeper.client.secured=true"])(
  "%s is rejected",
  (line) => {
    expect(() => loginWith(line)).toThrow("is wrong");
  },
);
