import { expect, test } from "vitest";
import { navigationOf } from "./parts.ts";

const PARTS = { Guides: { Use: ["docs/guide"] } };
const page = (path: string, markdown: string) => ({ path: `docs/${path}.md`, markdown });

const GUIDE = [
  page("guide/a", "# Not `listed`"),
  page("guide/b", "# Second"),
  page("guide/c", "# First"),
  page("guide/README", "# Guide\n\nSee [b](b.md).\n\n| [c](c.md) |\n| [b](b.md) |"),
];

test("the sidebar has a folder's pages under their titles, in the order of its README", () => {
  const items = [
    { text: "Guide", link: "/guide/" },
    { text: "First", link: "/guide/c" },
    { text: "Second", link: "/guide/b" },
    { text: "Not listed", link: "/guide/a" },
  ];
  expect(navigationOf(GUIDE, PARTS).sidebar).toEqual({ "/guide/": [{ text: "Use", items }] });
});

test("a page that is in no part is refused", () => {
  expect(() => navigationOf([...GUIDE, page("lost", "# Lost")], PARTS)).toThrow(
    "in no part of the site: docs/lost.md.",
  );
});
