/** Reads the fields of the server's settings, and their comments, from TypeDoc's JSON model. */
import { join } from "node:path";
import * as S from "effect/Schema";
import { inCheckout } from "../../harness/checkout.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { run, writeFolder } from "./generator.ts";

export const SETTINGS_FILE = "src/server/config/settings.ts";

export interface SettingField {
  readonly name: string;

  /** The name of the interface that declares the field. */
  readonly owner: string;

  /** Markdown on one line; empty if the field has no comment. */
  readonly comment: string;
}

// TypeDoc is not installed when this file is compiled, so its types cannot be imported. These
// schemas describe the part of its model that is used here (JSONOutput.ProjectReflection).
const Member = S.Struct({
  name: S.String,
  flags: S.Struct({ isInherited: S.optional(S.Boolean) }),
  comment: S.optional(S.Struct({ summary: S.Array(S.Struct({ text: S.String })) })),
});
const Declaration = S.Struct({ name: S.String, children: S.optional(S.Array(Member)) });
const Project = S.Struct({ children: S.Array(Declaration) });

/** Returns the fields in the order of the file. It needs `installGenerator` to have run. */
export async function readSettingFields(): Promise<SettingField[]> {
  const { children: declarations } = await modelOf(inCheckout(SETTINGS_FILE));

  // TypeDoc repeats a field in each interface that inherits it.
  return declarations.flatMap(({ name: owner, children: members = [] }) =>
    members
      .filter(({ flags }) => flags.isInherited !== true)
      .map((member) => ({ name: member.name, owner, comment: commentOf(member) })),
  );
}

async function modelOf(file: string): Promise<typeof Project.Type> {
  const project = { extends: inCheckout("tsconfig.json"), files: [file], include: [] };
  const options = {
    entryPoints: [file],
    tsconfig: "tsconfig.json",
    json: "model.json",
    sort: ["source-order"],
    readme: "none",
    disableSources: true,
    skipErrorChecking: true,
  };
  const folder = writeFolder(
    "settings",
    new Map([
      ["tsconfig.json", JSON.stringify(project)],
      ["typedoc.json", JSON.stringify(options)],
    ]),
  );

  await run("typedoc", ["--options", join(folder, "typedoc.json")]);
  return readJsonFile(Project, join(folder, options.json));
}

/** TypeDoc divides a comment into prose and code, and keeps the quotes around the code. */
function commentOf({ comment }: typeof Member.Type): string {
  const parts = comment?.summary ?? [];
  return parts.map(({ text }) => text.replaceAll("\n", " ")).join("");
}
