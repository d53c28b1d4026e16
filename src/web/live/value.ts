/** Makes a znode's data readable for the live page: as text, unpacked gzip, or a hex dump. */
import { escapeControls } from "../../common/untrusted-text.ts";

/** The data as it is shown. */
export interface ShownValue {
  /** `JSON`, `text`, `gzip of JSON`, `bytes`, … */
  readonly kind: string;
  readonly text: string;

  /** Says so if only the beginning is shown, or if text cannot be edited; otherwise "". */
  readonly note: string;

  /** The line end that an edit is stored with; null if an edit would change other bytes too. */
  readonly lineEnd: "\n" | "\r\n" | null;
}

/** Longer values are cut off to keep the page responsive. */
const MAX_TEXT_BYTES = 200_000;
const MAX_HEX_BYTES = 32_768;

const HEX_ROW_BYTES = 16;

/** Guesses what the data is, and converts it to text. */
export async function shownValue(data: Uint8Array | null): Promise<ShownValue> {
  if (data === null) return { kind: "null", text: "", note: "", lineEnd: "\n" };

  const hasGzipMagic = data[0] === 0x1f && data[1] === 0x8b;
  const unpacked = hasGzipMagic ? await gunzipped(data) : null;
  if (unpacked === null) return plainValue(data);

  const content = plainValue(unpacked);
  return { ...content, kind: `gzip of ${content.kind}`, lineEnd: null };
}

function plainValue(data: Uint8Array): ShownValue {
  const cutAt = (bytes: number): string =>
    data.length > bytes ? `Only the first ${bytes.toLocaleString("en")} bytes are shown.` : "";

  const text = asText(data);
  if (text === null) {
    const dump = hexDump(data.subarray(0, MAX_HEX_BYTES));
    return { kind: "bytes", text: dump, note: cutAt(MAX_HEX_BYTES), lineEnd: null };
  }

  // A byte order mark at the start, tabs and line ends hide nothing.
  const shown = text.replace(/(?!^\ufeff)[^\t\r\n]+/g, escapeControls);
  if (data.length > MAX_TEXT_BYTES) {
    return { kind: "text", text: shown, note: cutAt(MAX_TEXT_BYTES), lineEnd: null };
  }

  const kind = isJson(text) ? "JSON" : "text";
  if (shown !== text) {
    return { kind, text: shown, note: "Invisible characters are shown as \\u….", lineEnd: null };
  }

  const lineEnds = new Set(text.match(/\r\n?|\n/g));
  if (lineEnds.size > 1 || lineEnds.has("\r")) {
    return { kind, text, note: "An editor would change its line ends.", lineEnd: null };
  }

  const lineEnd = lineEnds.has("\r\n") ? "\r\n" : "\n";
  return { kind: text === "" ? "empty" : kind, text, note: "", lineEnd };
}

/**
 * The beginning of the data as UTF-8 text, or null if it contains control characters other than
 * tabs and line ends.
 */
function asText(data: Uint8Array): string | null {
  try {
    // The cut may divide a character, which a decoder of a stream leaves out.
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(
      data.subarray(0, MAX_TEXT_BYTES),
      { stream: data.length > MAX_TEXT_BYTES },
    );
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
    return /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns null if the data is not valid gzip. Stops when there is more than can be shown. */
async function gunzipped(data: Uint8Array): Promise<Uint8Array | null> {
  const reader = new Blob([new Uint8Array(data)])
    .stream()
    .pipeThrough(new DecompressionStream("gzip"))
    .getReader();

  const parts: BlobPart[] = [];
  let length = 0;
  try {
    while (length <= MAX_TEXT_BYTES) {
      const { done, value } = await reader.read();
      if (done) break;
      parts.push(value);
      length += value.length;
    }
  } catch {
    return null;
  }
  void reader.cancel().catch(() => {});
  return new Blob(parts).bytes();
}

/** `00000010  6b 61 66 6b 61 …  kafka…` */
function hexDump(data: Uint8Array): string {
  const lines: string[] = [];
  for (let offset = 0; offset < data.length; offset += HEX_ROW_BYTES) {
    const row = [...data.subarray(offset, offset + HEX_ROW_BYTES)];
    const hex = row.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const text = row
      .map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "."))
      .join("");

    const address = offset.toString(16).padStart(8, "0");
    lines.push(`${address}  ${hex.padEnd(3 * HEX_ROW_BYTES - 1)}  ${text}`);
  }
  return lines.join("\n");
}
