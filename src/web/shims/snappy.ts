/**
 * Replaces the packages `snappyjs` and `hysnappy` in the pages that run the server's code in a
 * browser. Those servers never compress a snapshot, so a page need not carry the two libraries.
 */

function unavailable(): never {
  throw new Error("Servers that run in a browser cannot use Snappy.");
}

export { unavailable as snappyUncompressor };
export default { compress: unavailable };
