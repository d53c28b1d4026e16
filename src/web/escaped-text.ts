/**
 * A page that imports this module shows control characters as the terminal does, in every text and
 * tooltip that preact renders. So no component can forget that a client has chosen its text.
 */
import { options } from "preact";
import { escapeLines } from "../common/untrusted-text.ts";

const previousHook = options.vnode;

options.vnode = (vnode) => {
  // The props of a text node are its text.
  const node = vnode as { props: string | { title?: unknown } };

  if (typeof node.props === "string") node.props = escapeLines(node.props);
  else if (typeof node.props?.title === "string") node.props.title = escapeLines(node.props.title);

  previousHook?.(vnode);
};
