/** Bytes per page. */
const PAGE = 16_384;

/**
 * The content of a file as an immutable list of pages. A write copies only the pages that it
 * changes.
 */
export class PagedBytes {
  static readonly EMPTY = new PagedBytes([], 0);

  readonly length: number;
  /** All pages except the last are full. */
  readonly #pages: readonly Buffer[];
  #whole: Buffer | null = null;

  private constructor(pages: readonly Buffer[], length: number) {
    this.#pages = pages;
    this.length = length;
  }

  static of(bytes: Buffer): PagedBytes {
    return PagedBytes.EMPTY.write(0, bytes);
  }

  /** Returns a copy of at most `length` bytes, or fewer at the end of the file. */
  read(offset: number, length: number): Buffer {
    const end = Math.min(this.length, offset + length);
    if (end <= offset) return Buffer.alloc(0);
    const first = Math.floor(offset / PAGE);
    const pages = this.#pages.slice(first, Math.ceil(end / PAGE));
    return Buffer.concat(pages).subarray(offset - first * PAGE, end - first * PAGE);
  }

  /** Returns all bytes in one buffer, which is created once and must not be changed. */
  whole(): Buffer {
    this.#whole ??= this.read(0, this.length);
    return this.#whole;
  }

  /** Fills a gap between the end of the file and `offset` with zeros. */
  write(offset: number, bytes: Buffer): PagedBytes {
    if (bytes.length === 0) return this;
    if (offset > this.length) return this.resize(offset).write(offset, bytes);
    const length = Math.max(this.length, offset + bytes.length);
    const pages = [...this.#pages];
    const end = offset + bytes.length;
    for (let index = Math.floor(offset / PAGE); index * PAGE < end; index += 1) {
      const start = index * PAGE;
      const page = Buffer.alloc(Math.min(PAGE, length - start));
      pages[index]?.copy(page);
      bytes.copy(page, Math.max(0, offset - start), Math.max(0, start - offset));
      pages[index] = page;
    }
    return new PagedBytes(pages, length);
  }

  /** Truncates the content, or extends it with zeros. */
  resize(length: number): PagedBytes {
    if (length > this.length) return this.write(this.length, Buffer.alloc(length - this.length));
    const pages = this.#pages.slice(0, Math.ceil(length / PAGE));
    const last = pages.length - 1;
    if (last >= 0) pages[last] = pages[last]!.subarray(0, length - last * PAGE);
    return new PagedBytes(pages, length);
  }
}
