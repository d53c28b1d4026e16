import { expect, test } from "vitest";
import { forVitePress } from "./markdown.ts";

const converted = (markdown: string) => forVitePress(markdown, (target) => `/${target}`);

test.each([
  ["Set <name> to a < b.", "Set &lt;name> to a &lt; b."],
  ["<a file>", "&lt;a file>"],
  ["<script>", "&lt;script>"],
  ["a <!-- generated\nby x --> b", "a  b"],
  ["[`a`](b#c) ![d](e)", "[`a`](/b#c) ![d](/e)"],
  [
    '<picture><source media="a" srcset="b"><img src="c" alt="d"></picture>',
    '<picture><source media="a" srcset="/b"><img src="/c" alt="d"></picture>',
  ],
  ["`a`<b c> `d`", "`a`&lt;b c> `d`"],
  ["```\n<a1>\n```\n<a2>", "```\n<a1>\n```\n&lt;a2>"],
])("%j becomes %j", (markdown, expected) => {
  expect(converted(markdown)).toBe(expected);
});

test.each([
  "`<name> a[0](b)`",
  "``a ` <name>``",
  "`a\n<name>`",
  "1. a\n\n   ```ts\n   f<T>(a[0](b));\n\n   <!-- c -->\n   ```",
  "Promise\\<void\\>",
  '<a id="x"></a><br><https://example.com>',
])("%j stays as it is", (markdown) => {
  expect(converted(markdown)).toBe(markdown);
});
