import { toJsonSchemaDocument } from "effect/Schema";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { ReportFile } from "./report-format.ts";

test("the committed JSON Schema is that of report.json", async () => {
  const { schema, definitions } = toJsonSchemaDocument(ReportFile);
  const document = {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    title: "report.json",
    ...schema,
    $defs: definitions,
  };

  await expect(`${JSON.stringify(document, null, 2)}\n`).toMatchFileSnapshot(
    inCheckout("docs/reference/report.schema.json"),
  );
});
