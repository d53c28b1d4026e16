/** Replaces `node:buffer` in the pages that run the server's or the client's code in a browser. */
export { Buffer } from "buffer/";
