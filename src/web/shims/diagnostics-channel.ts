/** Replaces `node:diagnostics_channel` in the pages that run the client in a browser. */

/** A channel without subscribers: nothing in a page listens to the client's diagnostics. */
export function channel() {
  return { hasSubscribers: false, publish(): void {} };
}
