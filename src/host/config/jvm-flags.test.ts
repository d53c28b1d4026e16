import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { jvmFlagsFor } from "./jvm-flags.ts";

function flagsBeside(javaEnv: string, ...given: string[]) {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-flags-"));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
    vi.unstubAllEnvs();
  });
  writeFileSync(join(directory, "java.env"), javaEnv);
  return { directory, ...jvmFlagsFor(join(directory, "zoo.cfg"), given) };
}

test("java.env adds to the variables, the command line has precedence, and the rest is reported", () => {
  vi.stubEnv("SERVER_JVMFLAGS", "-Da=1 -Db=1 -javaagent:jmx.jar=secret");
  const lines =
    'echo hello\nSERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dc=$ZOOCFGDIR/jaas.conf"\nJMXPORT=9999';

  const { directory, properties, warnings } = flagsBeside(
    `${lines}\nZOO_DATADIR_AUTOCREATE_DISABLE=1`,
    "-Db=2",
  );

  const expected = {
    a: "1",
    b: "2",
    c: `${directory}/jaas.conf`,
    "zookeeper.datadir.autocreate": "false",
  };
  expect(Object.fromEntries(properties)).toMatchObject(expected);
  expect(warnings).toEqual([
    "These settings are for Java, and have no effect: -javaagent:jmx.jar, JMXPORT.",
  ]);
});

test.each(['JVMFLAGS="-Dunclosed', "exit 0"])(
  "a java.env that does not run to its end stops the start: %s",
  (text) => {
    expect(() => flagsBeside(text)).toThrow("Cannot take the flags for the JVM from");
  },
);
