/** The versions that the server and the commands report. */

/**
 * The ZooKeeper release whose protocol and file formats this server implements. Clients derive the
 * server's features from these three numbers.
 */
const PROTOCOL_VERSION = "3.8.0";

/** Zoetrope's own version. A test checks that it is the same as in package.json. */
export const PRODUCT_VERSION = "0.1.0";

/** The release date, which stands where Apache ZooKeeper prints the time of its build. */
const RELEASED = "2026-11-22 00:00 UTC";

/** The version in the answers to the monitoring commands `srvr`, `mntr` and `envi`. */
export const FULL_VERSION = `${PROTOCOL_VERSION}-zoetrope-${PRODUCT_VERSION}, built on ${RELEASED}`;
