/**
 * Version reported by `srvr`, `mntr` and `envi`: the ZooKeeper release whose protocol and file
 * formats this server implements. Clients derive its features from the first three numbers.
 */
const PROTOCOL_VERSION = "3.8.0";
/** Same as in package.json (tested). */
export const PRODUCT_VERSION = "0.1.0";
const RELEASED = "2026-11-22 00:00 UTC";

export const FULL_VERSION = `${PROTOCOL_VERSION}-zoetrope-${PRODUCT_VERSION}, built on ${RELEASED}`;
