import { describe, expect, test } from "vitest";
import { parseArguments, parseInteger, splitLine } from "./line-syntax.ts";

describe("a line", () => {
  test.each([
    ["get /a", ["get", "/a"]],
    ['  set /a "hello world"  ', ["set", "/a", "hello world"]],
    ["create /a 'it is'", ["create", "/a", "it is"]],
    ['create /a ""', ["create", "/a", ""]],
    ["set /a it's", ["set", "/a", "it's"]],
    ["\ufeffget\t/a", ["get", "/a"]],
    ["get /a\u3000b\u00a0", ["get", "/a\u3000b\u00a0"]],
    ["", []],
    ["   ", []],
  ])("%j is split correctly", (line, words) => {
    expect(splitLine(line)).toEqual(words);
  });
});

test("a word that was not UTF-8 is rejected", () => {
  const word = Buffer.from("café", "latin1").toString();
  expect(() => parseArguments(["/price", word], "")).toThrow("not valid UTF-8");
});

describe("options", () => {
  test("can be at any position, separate or combined, with or without a space before their value", () => {
    const args = parseArguments(["-se", "/a", "-v", "3", "data"], "sev:");
    expect(args.words).toEqual(["/a", "data"]);
    expect(args.has("s")).toBe(true);
    expect(args.has("e")).toBe(true);
    expect(args.has("w")).toBe(false);
    expect(args.value("v")).toBe("3");
    expect(parseArguments(["-v-1", "/a"], "v:").value("v")).toBe("-1");
    expect(parseArguments(["-v", "-1", "/a"], "v:").value("v")).toBe("-1");
  });

  test("are named if the command does not have them", () => {
    expect(() => parseArguments(["-x", "/a"], "s")).toThrow("Unrecognized option: -x");
    expect(() => parseArguments(["--stat"], "s")).toThrow("Unrecognized option: --stat");
    expect(() => parseArguments(["-:"], "v:")).toThrow("Unrecognized option: -:");
  });

  test("are named if their value is missing", () => {
    expect(() => parseArguments(["/a", "-v"], "v:")).toThrow("Missing argument for option: v");
  });

  test("end at a double dash; negative numbers are not options", () => {
    expect(parseArguments(["/a", "-5"], "s").words).toEqual(["/a", "-5"]);
    expect(parseArguments(["--", "-s"], "s").words).toEqual(["-s"]);
  });
});

test.each(["abc", "", "1.5", "99999999999", "0x10", "1e3"])("%j is not a valid version", (text) => {
  expect(() => parseInteger(text)).toThrow(`For input string: "${text}"`);
});
