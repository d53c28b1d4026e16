/**
 * Adler-32 with vector instructions, which JavaScript offers only through WebAssembly: 1 KB takes
 * 0.1 µs instead of 0.9. The function is assembled here by hand, which is shorter than adding a
 * compiler to the build:
 *
 * ```wat
 * (func (param $adler i32) (param $length i32) (result i32) ;; of the bytes at 0; $length is a multiple of 16
 *   a = $adler & 0xffff, b = $adler >>> 16
 *   for each chunk of up to 2048 bytes, so that nothing exceeds 32 bits:
 *     for each 16 bytes:
 *       before   += sum                                   ;; each of these bytes adds all before it to b
 *       sum      += bytes, added up by fours
 *       weighted += 16 · first byte + 15 · second … + 1 · last
 *     b = (b + chunk · a + 16 · Σ before + Σ weighted) % 65521
 *     a = (a + Σ sum) % 65521
 *   b << 16 | a)
 * ```
 */

/** TypeScript declares WebAssembly only together with the browser's types. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
  ) => {
    readonly exports: {
      readonly memory: { readonly buffer: ArrayBuffer };
      readonly adler: (adler: number, length: number) => number;
    };
  };
};

export interface VectorAdler {
  /** The input buffer: write the bytes here before calling `extend`. */
  readonly memory: Uint8Array;
  /**
   * The checksum `adler` extended by the first `length` bytes of `memory`, a multiple of 16.
   * Returns a signed integer.
   */
  readonly extend: (adler: number, length: number) => number;
}

/** Returns null if the processor has no vector instructions or WebAssembly is disabled. */
export function vectorAdler(): VectorAdler | null {
  try {
    const { memory, adler } = new WebAssembly.Instance(new WebAssembly.Module(module())).exports;
    return { memory: new Uint8Array(memory.buffer), extend: adler };
  } catch {
    return null;
  }
}

const CHUNK_BYTES = 2048;
const MODULUS = 65_521;

// Indices of locals: two parameters, then integers, then vectors.
const ADLER = 0;
const LENGTH = 1;
const AT = 2;
const END = 3;
const A = 4;
const B = 5;
const SUM = 6;
const BEFORE = 7;
const WEIGHTED = 8;
const BYTES = 9;

const I32 = 0x7f;
const V128 = 0x7b;
const NO_VALUE = 0x40;
const END_OF_BLOCK = 0x0b;
const I32_ADD = 0x6a;
const I32_SUB = 0x6b;
const I32_MUL = 0x6c;
const I32_REM_U = 0x70;
const I32_AND = 0x71;
const I32_OR = 0x72;
const I32_SHL = 0x74;
const I32_SHR_U = 0x76;
const I32_LT_U = 0x49;
const I32_GE_U = 0x4f;
const SELECT = 0x1b;

const get = (local: number): number[] => [0x20, local];
const set = (local: number): number[] => [0x21, local];
const int = (value: number): number[] => [0x41, ...signed(value)];
const vector = (instruction: number): number[] => [0xfd, ...unsigned(instruction)];
const constants = (bytes: readonly number[]): number[] => [...vector(0x0c), ...bytes];
const shorts = (first: number): number[] =>
  constants([0, 1, 2, 3, 4, 5, 6, 7].flatMap((i) => [first - i, 0]));
const loadVector = [...vector(0x00), 0, 0];
const addPairsOfBytes = vector(0x7d);
const addPairsOfShorts = vector(0x7f);
const lowBytes = vector(0x89);
const highBytes = vector(0x8a);
const shiftLeft = vector(0xab);
const add = vector(0xae);
const multiplyAndAddPairs = vector(0xba);

/** The sum of a local's four integers. */
const across = (local: number): number[] => [
  ...[0, 1, 2, 3].flatMap((lane) => [...get(local), ...vector(0x1b), lane]),
  I32_ADD,
  I32_ADD,
  I32_ADD,
];

function body(): number[] {
  const zero = constants(new Array<number>(16).fill(0));
  return [
    ...get(ADLER),
    ...int(0xffff),
    I32_AND,
    ...set(A),
    ...get(ADLER),
    ...int(16),
    I32_SHR_U,
    ...set(B),
    0x02,
    NO_VALUE, // block
    0x03,
    NO_VALUE, // loop: a chunk
    ...get(AT),
    ...get(LENGTH),
    I32_GE_U,
    0x0d,
    1, // leave the block
    ...get(AT),
    ...int(CHUNK_BYTES),
    I32_ADD,
    ...get(LENGTH),
    ...get(AT),
    ...int(CHUNK_BYTES),
    I32_ADD,
    ...get(LENGTH),
    I32_LT_U,
    SELECT,
    ...set(END),
    // `a` before the chunk counts once for each byte of the chunk.
    ...get(B),
    ...get(END),
    ...get(AT),
    I32_SUB,
    ...get(A),
    I32_MUL,
    I32_ADD,
    ...set(B),
    ...zero,
    ...set(SUM),
    ...zero,
    ...set(BEFORE),
    ...zero,
    ...set(WEIGHTED),
    0x03,
    NO_VALUE, // loop: 16 bytes
    ...get(AT),
    ...loadVector,
    ...set(BYTES),
    ...get(BEFORE),
    ...get(SUM),
    ...add,
    ...set(BEFORE),
    ...get(SUM),
    ...get(BYTES),
    ...addPairsOfBytes,
    ...addPairsOfShorts,
    ...add,
    ...set(SUM),
    ...get(WEIGHTED),
    ...get(BYTES),
    ...lowBytes,
    ...shorts(16),
    ...multiplyAndAddPairs,
    ...add,
    ...get(BYTES),
    ...highBytes,
    ...shorts(8),
    ...multiplyAndAddPairs,
    ...add,
    ...set(WEIGHTED),
    ...get(AT),
    ...int(16),
    I32_ADD,
    ...set(AT),
    ...get(AT),
    ...get(END),
    I32_LT_U,
    0x0d,
    0, // the next 16
    END_OF_BLOCK,
    ...get(BEFORE),
    ...int(4),
    ...shiftLeft,
    ...get(WEIGHTED),
    ...add,
    ...set(WEIGHTED),
    ...get(B),
    ...across(WEIGHTED),
    I32_ADD,
    ...int(MODULUS),
    I32_REM_U,
    ...set(B),
    ...get(A),
    ...across(SUM),
    I32_ADD,
    ...int(MODULUS),
    I32_REM_U,
    ...set(A),
    0x0c,
    0, // the next chunk
    END_OF_BLOCK,
    END_OF_BLOCK,
    ...get(B),
    ...int(16),
    I32_SHL,
    ...get(A),
    I32_OR,
    END_OF_BLOCK,
  ];
}

function module(): Uint8Array {
  const locals = [2, 4, I32, 4, V128];
  const code = [...locals, ...body()];
  const text = (name: string): number[] => [name.length, ...Buffer.from(name)];
  const section = (id: number, content: readonly number[]): number[] => [
    id,
    ...unsigned(content.length),
    ...content,
  ];
  return Uint8Array.from([
    0x00,
    0x61,
    0x73,
    0x6d,
    1,
    0,
    0,
    0, // "\0asm", version 1
    ...section(1, [1, 0x60, 2, I32, I32, 1, I32]), // a type of function
    ...section(3, [1, 0]), // a function of this type
    ...section(5, [1, 1, 1, 1]), // a memory of one page of 64 KB
    ...section(7, [2, ...text("memory"), 2, 0, ...text("adler"), 0, 0]), // exports
    ...section(10, [1, ...unsigned(code.length), ...code]),
  ]);
}

/** LEB128. */
function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** LEB128 of a number that is not negative, where the highest bit of the last byte is a sign. */
function signed(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}
