import { expect, test } from "vitest";
import { parseJaasFile } from "./jaas-file.ts";

test("a JAAS file is read as Java reads it", () => {
  const sections = parseJaasFile(`
    // users of clients
    Server {
      org.apache.zookeeper.server.auth.DigestLoginModule Required
        user_bob="secret" /* and */ user_al="p\\"q\\101"
        "user_a@b"=plain;
    };
    Empty { };
    QuorumLearner { x.DigestLoginModule required username="zk" password="pw"; y.Other optional; };
  `);

  expect([...sections.keys()]).toEqual(["Server", "Empty", "QuorumLearner"]);
  expect(
    sections.get("Server")?.map(({ name, options }) => [name, Object.fromEntries(options)]),
  ).toEqual([
    [
      "org.apache.zookeeper.server.auth.DigestLoginModule",
      { user_bob: "secret", user_al: 'p"qA', "user_a@b": "plain" },
    ],
  ]);

  expect(sections.get("QuorumLearner")).toHaveLength(2);
});

test.for([
  ["Server { x required a=b }", "line 1: expected an option, or ;, found }"],
  ["Server {\n x required a=b; }", "line 2: expected ;, found the end of the file"],
  [
    "Server {\n x a=b; };",
    "line 2: expected required, requisite, sufficient or optional, found a word",
  ],
  ['A { x required user_a "secret"; };', "line 1: expected =, found a quoted text"],
  ["# users", "line 1: a quote is not closed, or a special character is outside of quotes"],
  ["A { };\nA { };", "line 2: there are two sections A"],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Java's syntax for a system property
  ['A { x required a="${user.home}"; };', "line 1: ${…} names a system property that is not set"],
] as const)("an error is reported with its line: %s", ([text, message]) => {
  expect(() => parseJaasFile(text)).toThrow(message);
});
