/** Reads the fields of the server's settings, and their comments, from the source. */
import { readFileSync } from "node:fs";
import ts from "typescript";
import { inCheckout } from "../../harness/checkout.ts";

export const SETTINGS_FILE = "src/server/config/settings.ts";

export interface SettingField {
  readonly name: string;

  /** The name of the interface that declares the field. */
  readonly owner: string;

  /** Markdown on one line; empty if the field has no comment. */
  readonly comment: string;
}

/** Returns the fields in the order of the file. */
export function readSettingFields(): SettingField[] {
  const text = readFileSync(inCheckout(SETTINGS_FILE), "utf8");
  const { statements } = ts.createSourceFile(SETTINGS_FILE, text, ts.ScriptTarget.Latest, true);

  return statements.filter(ts.isInterfaceDeclaration).flatMap(({ name: owner, members }) =>
    members.map((member) => {
      const [docstring] = ts.getJSDocCommentsAndTags(member);
      const comment = ts.getTextOfJSDocComment(docstring?.comment) ?? "";
      return {
        name: member.name!.getText(),
        owner: owner.text,
        comment: comment.replace(/\s+/g, " "),
      };
    }),
  );
}
