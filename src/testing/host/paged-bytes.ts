/**
 * The content of a file on the simulated disk. The disk keeps several versions of each file (what
 * is durable, what is cached, and copies of the whole disk), and they share their unchanged pages.
 */

const PAGE_BYTES = 16_384;

/** An immutable sequence of bytes. A write returns a new one, and copies only the changed pages. */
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

    const firstPage = Math.floor(offset / PAGE_BYTES);
    const pages = this.#pages.slice(firstPage, Math.ceil(end / PAGE_BYTES));
    const start = firstPage * PAGE_BYTES;
    return Buffer.concat(pages).subarray(offset - start, end - start);
  }

  /** Returns all bytes in one buffer, which is created once and must not be changed. */
  whole(): Buffer {
    this.#whole ??= this.read(0, this.length);
    return this.#whole;
  }

  /** The content after a write. A gap between the end of the file and `offset` becomes zeros. */
  write(offset: number, bytes: Buffer): PagedBytes {
    if (bytes.length === 0) return this;
    if (offset > this.length) return this.resize(offset).write(offset, bytes);

    const end = offset + bytes.length;
    const length = Math.max(this.length, end);
    const pages = [...this.#pages];
    for (let index = Math.floor(offset / PAGE_BYTES); index * PAGE_BYTES < end; index += 1) {
      const start = index * PAGE_BYTES;
      const page = Buffer.alloc(Math.min(PAGE_BYTES, length - start));
      pages[index]?.copy(page);
      bytes.copy(page, Math.max(0, offset - start), Math.max(0, start - offset));
      pages[index] = page;
    }
    return new PagedBytes(pages, length);
  }

  /** Truncates the content, or extends it with zeros. */
  resize(length: number): PagedBytes {
    if (length > this.length) return this.write(this.length, Buffer.alloc(length - this.length));

    const pages = this.#pages.slice(0, Math.ceil(length / PAGE_BYTES));
    const last = pages.length - 1;
    if (last >= 0) pages[last] = pages[last]!.subarray(0, length - last * PAGE_BYTES);
    return new PagedBytes(pages, length);
  }
}
