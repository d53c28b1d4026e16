/** Makes a znode's data readable for the live page: as text, unpacked gzip, or a hex dump. */

/** The data as it is shown. */
export interface ShownValue {
  /** `JSON`, `text`, `gzip of JSON`, `bytes`, … */
  readonly kind: string;
  readonly text: string;
  /** Whether the shown text equals the stored data, so that it can be edited. */
  readonly isText: boolean;
}

/** Longer values are cut off to keep the page responsive. */
const MAX_CHARACTERS = 200_000;
const MAX_BYTES_SHOWN = 4096;

const HEX_ROW_BYTES = 16;

/** Guesses what the data is, and converts it to text. */
export async function shownValue(data: Uint8Array | null): Promise<ShownValue> {
  if (data === null) return { kind: "null", text: "", isText: true };
  if (data.length === 0) return { kind: "empty", text: "", isText: true };

  const hasGzipMagic = data[0] === 0x1f && data[1] === 0x8b;
  if (hasGzipMagic) {
    const unpacked = await gunzipped(data);
    if (unpacked !== null) {
      const { kind, text } = await shownValue(unpacked);
      return { kind: `gzip of ${kind}`, text, isText: false };
    }
  }

  const text = asText(data);
  if (text === null) {
    return { kind: "bytes", text: hexDump(data.subarray(0, MAX_BYTES_SHOWN)), isText: false };
  }
  if (text.length > MAX_CHARACTERS) {
    return { kind: "text, cut off", text: text.slice(0, MAX_CHARACTERS), isText: false };
  }
  return { kind: isJson(text) ? "JSON" : "text", text, isText: true };
}

/**
 * The data as UTF-8 text, or null if it contains control characters other than tabs and line ends.
 */
function asText(data: Uint8Array): string | null {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data);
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

  const parts: Uint8Array[] = [];
  let length = 0;
  try {
    while (length <= MAX_CHARACTERS) {
      const { done, value } = await reader.read();
      if (done) break;
      parts.push(value);
      length += value.length;
    }
  } catch {
    return null;
  }
  void reader.cancel().catch(() => {});

  const whole = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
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
