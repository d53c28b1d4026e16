/**
 * Replaces the package `hysnappy` in the pages that run the server's code in a browser. Those
 * servers never compress a snapshot, so a page need not carry the library.
 */

function unavailable(): never {
  throw new Error("Servers that run in a browser cannot use Snappy.");
}

export { unavailable as snappyCompressor, unavailable as snappyUncompressor };
