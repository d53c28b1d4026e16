/**
 * Adler-32 with vector instructions, which JavaScript offers only through WebAssembly: 1 KB takes
 * 0.1 µs instead of 0.9. The function is assembled from opcodes, which is shorter than adding a
 * compiler to the build:
 *
 * ```
 * adler(adler, length):    // of the first `length` bytes of the memory, a multiple of 16
 *   a = adler & 0xffff, b = adler >>> 16
 *   for each chunk of up to 2048 bytes, so that nothing exceeds 32 bits:
 *     for each 16 bytes:
 *       before   += sum    // each of these bytes adds all earlier ones to b
 *       sum      += the bytes, added up by fours
 *       weighted += 16 · first byte + 15 · second … + 1 · last
 *     b = (b + chunk length · a + 16 · Σ before + Σ weighted) % 65521
 *     a = (a + Σ sum) % 65521
 *   return b << 16 | a
 * ```
 *
 * `before`, `sum` and `weighted` are vectors of four integers, and Σ adds these four up. The
 * opcodes are those of the WebAssembly specification, chapter "Binary Format".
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
    const compiled = new WebAssembly.Module(assembleModule());
    const { memory, adler } = new WebAssembly.Instance(compiled).exports;
    return { memory: new Uint8Array(memory.buffer), extend: adler };
  } catch {
    return null;
  }
}

const CHUNK_BYTES = 2048;
const VECTOR_BYTES = 16;
const MODULUS = 65_521;

/** Instructions in the binary format. Those of an expression leave its value on the stack. */
type Code = readonly number[];

// ---- the function

// The indices of its locals: two parameters, four integers, four vectors.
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

function functionBody(): Code {
  return [
    ...set(A, and(get(ADLER), int(0xffff))),
    ...set(B, shiftRight(get(ADLER), int(16))),
    ...loopUntil(atLeast(get(AT), get(LENGTH)), addChunk()),
    ...or(shiftLeft(get(B), int(16)), get(A)),
    END_OF_BLOCK,
  ];
}

function addChunk(): Code {
  const zeros = vectorOf(new Array<number>(VECTOR_BYTES).fill(0));

  return [
    ...set(END, min(add(get(AT), int(CHUNK_BYTES)), get(LENGTH))),

    // `a` before the chunk counts once for each byte of the chunk.
    ...set(B, add(get(B), multiply(subtract(get(END), get(AT)), get(A)))),

    ...set(SUM, zeros),
    ...set(BEFORE, zeros),
    ...set(WEIGHTED, zeros),
    ...doWhile(addSixteenBytes(), lessThan(get(AT), get(END))),

    // A shift by 4 multiplies by 16.
    ...set(WEIGHTED, addLanes(shiftLanesLeft(get(BEFORE), int(4)), get(WEIGHTED))),
    ...set(B, remainder(add(get(B), sumOfLanes(WEIGHTED)), int(MODULUS))),
    ...set(A, remainder(add(get(A), sumOfLanes(SUM)), int(MODULUS))),
  ];
}

function addSixteenBytes(): Code {
  const weightedLow = dotProduct(lowBytes(get(BYTES)), weightsFrom(16));
  const weightedHigh = dotProduct(highBytes(get(BYTES)), weightsFrom(8));

  return [
    ...set(BYTES, loadVector(get(AT))),
    ...set(BEFORE, addLanes(get(BEFORE), get(SUM))),
    ...set(SUM, addLanes(get(SUM), addPairsOfShorts(addPairsOfBytes(get(BYTES))))),
    ...set(WEIGHTED, addLanes(addLanes(get(WEIGHTED), weightedLow), weightedHigh)),
    ...set(AT, add(get(AT), int(VECTOR_BYTES))),
  ];
}

/** A vector of eight shorts that count down from `first`. */
function weightsFrom(first: number): Code {
  return vectorOf([0, 1, 2, 3, 4, 5, 6, 7].flatMap((index) => [first - index, 0]));
}

/** The sum of the four integers in a local. */
function sumOfLanes(local: number): Code {
  const lane = (index: number): Code => [...extractLane(get(local)), index];
  return add(lane(0), add(lane(1), add(lane(2), lane(3))));
}

// ---- a small assembler

const I32 = 0x7f;
const V128 = 0x7b;
const NO_VALUE = 0x40;

const BLOCK = 0x02;
const LOOP = 0x03;
const END_OF_BLOCK = 0x0b;
const BRANCH = 0x0c;
const BRANCH_IF = 0x0d;
const LOCAL_GET = 0x20;
const LOCAL_SET = 0x21;
const I32_CONST = 0x41;
const VECTOR_PREFIX = 0xfd;

const select = instruction(0x1b);
const lessThan = instruction(0x49); // i32.lt_u
const atLeast = instruction(0x4f); // i32.ge_u
const add = instruction(0x6a);
const subtract = instruction(0x6b);
const multiply = instruction(0x6c);
const remainder = instruction(0x70); // i32.rem_u
const and = instruction(0x71);
const or = instruction(0x72);
const shiftLeft = instruction(0x74);
const shiftRight = instruction(0x76); // i32.shr_u

const vectorLoad = vectorInstruction(0x00); // v128.load
const vectorConstant = vectorInstruction(0x0c); // v128.const
const extractLane = vectorInstruction(0x1b); // i32x4.extract_lane
const addPairsOfBytes = vectorInstruction(0x7d); // i16x8.extadd_pairwise_i8x16_u
const addPairsOfShorts = vectorInstruction(0x7f); // i32x4.extadd_pairwise_i16x8_u
const lowBytes = vectorInstruction(0x89); // i16x8.extend_low_i8x16_u
const highBytes = vectorInstruction(0x8a); // i16x8.extend_high_i8x16_u
const shiftLanesLeft = vectorInstruction(0xab); // i32x4.shl
const addLanes = vectorInstruction(0xae); // i32x4.add
const dotProduct = vectorInstruction(0xba); // i32x4.dot_i16x8_s

/** WebAssembly is a stack machine, so the operands come before the opcode. */
function instruction(...opcode: number[]): (...operands: Code[]) => Code {
  return (...operands) => [...operands.flat(), ...opcode];
}

function vectorInstruction(opcode: number): (...operands: Code[]) => Code {
  return instruction(VECTOR_PREFIX, ...unsigned(opcode));
}

function get(local: number): Code {
  return [LOCAL_GET, local];
}

function set(local: number, value: Code): Code {
  return [...value, LOCAL_SET, local];
}

function int(value: number): Code {
  return [I32_CONST, ...signed(value)];
}

function min(left: Code, right: Code): Code {
  return select(left, right, lessThan(left, right));
}

function vectorOf(bytes: readonly number[]): Code {
  return [...vectorConstant(), ...bytes];
}

function loadVector(address: Code): Code {
  const alignment = 0;
  const offset = 0;
  return [...vectorLoad(address), alignment, offset];
}

/** Checks `isDone` before each round. A branch to 1 leaves the block; one to 0 repeats the loop. */
function loopUntil(isDone: Code, body: Code): Code {
  const loop = [LOOP, NO_VALUE, ...isDone, BRANCH_IF, 1, ...body, BRANCH, 0, END_OF_BLOCK];
  return [BLOCK, NO_VALUE, ...loop, END_OF_BLOCK];
}

function doWhile(body: Code, condition: Code): Code {
  return [LOOP, NO_VALUE, ...body, ...condition, BRANCH_IF, 0, END_OF_BLOCK];
}

/** A module that exports the function and its memory. Each list begins with its length. */
function assembleModule(): Uint8Array {
  const name = (text: string): Code => [text.length, ...Buffer.from(text)];
  const sized = (content: Code): Code => [...unsigned(content.length), ...content];
  const section = (id: number, content: Code): Code => [id, ...sized(content)];

  const version = [1, 0, 0, 0];
  const locals = [2, 4, I32, 4, V128]; // two groups: four integers and four vectors

  return Uint8Array.from([
    ...Buffer.from("\0asm"),
    ...version,
    ...section(1, [1, 0x60, 2, I32, I32, 1, I32]), // a type of function
    ...section(3, [1, 0]), // a function of this type
    ...section(5, [1, 1, 1, 1]), // a memory of one page of 64 KB
    ...section(7, [2, ...name("memory"), 2, 0, ...name("adler"), 0, 0]), // exports
    ...section(10, [1, ...sized([...locals, ...functionBody()])]), // the code
  ]);
}

/** LEB128: seven bits in each byte, the lowest first. The highest bit says that more follow. */
function unsigned(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** Signed LEB128 of a number that is not negative. The last byte must leave room for the sign. */
function signed(value: number): Code {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}
