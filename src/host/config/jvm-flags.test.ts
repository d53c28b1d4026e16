import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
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

const DEMAND = "-Dzookeeper.sessionRequireClientSASLAuth=true";

test.each([
  `\ufeffJVMFLAGS="${DEMAND}"`,
  `JVMFLAGS = "${DEMAND}"`,
  `JVMFLAGS= "${DEMAND}"`,
  `export JVMFLAGS = "${DEMAND}"`,
  `export\u00a0JVMFLAGS="${DEMAND}"`,
  `JVMFLAGS=-Da=1 ${DEMAND}`,
  `export JVMFLAGS=-Da=1 ${DEMAND}`,
  `JVMFLAGS ="${DEMAND}" && export JVMFLAGS`,
  `JVMFLAGS="\${JVMFLAGS } ${DEMAND}"`,
  'export JVMFLAGS="$(cat "$ZOOCFGDIR/missing" 2>/dev/null)"',
  '. "$ZOOCFGDIR/missing"',
  'AUTH=$(cat "$ZOOCFGDIR/missing")\nJVMFLAGS="-Xmx1g\n$AUTH"',
  `ON=$(echo 21 | grep 1.8)\nJVMFLAGS="\${ON:+-Xmx1g ${DEMAND}}"`,
  `ON=$(echo 21 | grep 1.8)\nJVMFLAGS="\${ON:+-Xmx1g} $ON"`,
])("a line of java.env that fails stops the start, and is not quoted: %j", (line) => {
  const start = () => flagsBeside(`${line}\nJMXPORT=9999\n`);
  expect(start).toThrow(/line 1 of \S+java\.env fails.*\|\| true/);
  expect(start).not.toThrow(DEMAND);
});

test.each([
  `# Security\rJVMFLAGS="${DEMAND}"\r`,
  `set JVMFLAGS=${DEMAND}`,
  `JMXPORT=9999\n  set "JVMFLAGS=${DEMAND}"`,
])("a line of java.env that bash would skip stops the start: %j", (text) => {
  expect(() => flagsBeside(text)).toThrow(/java\.env has a line that bash would skip/);
});

test.each([
  `JVMFLAGS="${DEMAND}"\r\n`,
  `SERVER_JVMFLAGS=(-Xmx1g ${DEMAND})`,
  `JVMFLAGS=(-Xmx1g ${DEMAND})`,
  `JVMFLAGS="${DEMAND}"\n[ -f "$ZOOCFGDIR/missing" ] && . "$ZOOCFGDIR/missing"`,
  `set -eu\necho starting >&2\nfalse || true\nJVMFLAGS="${DEMAND}"`,
  `OLD=$(echo 21 | grep 1.8)\nJVMFLAGS="${DEMAND}"`,
  `JVMFLAGS="${DEMAND}"\nmv "$ZOOCFGDIR/gc.log" "$ZOOCFGDIR/gc.log.1"`,
  `OLD=$(echo 21 | grep 1.8)\nJVMFLAGS="${DEMAND} \${OLD:+-XX:+UseG1GC}"`,
  `OLD=$(echo 21 | grep 1.8) 2>/dev/null || true\nJVMFLAGS="${DEMAND} $OLD"`,
  `readonly JVMFLAGS="${DEMAND}"`,
  `JAVA_OPTS="${DEMAND}"`,
  `export AUTH_OPTS="${DEMAND}"\nJVMFLAGS="$AUTH_OPTS"`,
  `JVMFLAGS="--add-opens java.base/java.security=ALL-UNNAMED -Dlog.zookeeper.a=1 ${DEMAND}"`,
])("a java.env whose lines work is obeyed: %j", (text) => {
  expect(flagsBeside(text).properties.get("zookeeper.sessionRequireClientSASLAuth")).toBe("true");
});

test.each([
  `“${DEMAND}”`,
  `"${DEMAND}"`,
  DEMAND.replace("-", "–"),
  DEMAND.replace("-D", "-D "),
  DEMAND.replace("-D", "-d"),
  DEMAND.replace("=", " = "),
  DEMAND.replace("=", "= "),
  `-Xmx1g${DEMAND}`,
  `-Da=1\u00a0${DEMAND}`,
])("a flag that would be lost stops the start: %s", (flags) => {
  expect(() => flagsBeside(`JVMFLAGS='${flags}'`)).toThrow("in a form that would have no effect");
});

test.each(["@flags", "-XX:VMOptionsFile=flags"])("a file of flags stops the start: %s", (flag) => {
  expect(() => flagsBeside(`JVMFLAGS=${flag}`)).toThrow("flags are not read from such a file");
});

test.each([
  ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"],
  ["JDK_JAVA_OPTIONS", "SERVER_JVMFLAGS"],
  ["SERVER_JVMFLAGS", "JVMFLAGS"],
  ["JVMFLAGS", "_JAVA_OPTIONS"],
])("%s yields to %s, as with Apache's zkServer.sh", (weaker, stronger) => {
  vi.stubEnv(weaker, "-Dzookeeper.skipACL=yes");
  vi.stubEnv(stronger, "-Dzookeeper.skipACL=no");
  expect(flagsBeside("").properties.get("zookeeper.skipACL")).toBe("no");
});

test.each(["KAFKA_OPTS", "JAVA_OPTS", "EXTRA_ARGS", "JVM_FLAGS", "ZOOKEEPER_OPTS"])(
  "a setting in %s stops the start, unless the server gets it too",
  (name) => {
    vi.stubEnv(name, `-Xmx1g ${DEMAND}`);
    expect(() => flagsBeside("")).toThrow(`${name} sets zookeeper.sessionRequireClientSASLAuth`);
    expect(() => flagsBeside("", DEMAND)).not.toThrow();
    expect(() => flagsBeside(`SERVER_JVMFLAGS="$${name}"`)).not.toThrow();
  },
);

test("flags that do not concern a server may be in any variable", () => {
  vi.stubEnv("JAVA_OPTS", "-Djava.security.egd=file:/dev/urandom -Dzookeeper.log.dir=/var/log");
  vi.stubEnv("CLIENT_JVMFLAGS", "-Djava.security.auth.login.config=client.conf");
  expect(flagsBeside("").warnings).toEqual([]);
});

test("a Unicode space is a part of a flag", () => {
  expect(flagsBeside("JVMFLAGS=-Da=b\u3000c").properties.get("a")).toBe("b\u3000c");
});

test("a link to a missing script stops the start", () => {
  const { directory } = flagsBeside("");
  symlinkSync("missing", join(directory, "zookeeper-env.sh"));
  expect(() => jvmFlagsFor(join(directory, "zoo.cfg"), [])).toThrow("it cannot be read");
});
