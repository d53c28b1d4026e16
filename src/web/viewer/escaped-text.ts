/** Escapes a page's text in one place, so that no component can forget that a client chose it. */
import { options } from "preact";

/** From now on, every text and tooltip that preact renders goes through `escaped`. */
export function escapeAllText(escaped: (text: string) => string): void {
  const previousHook = options.vnode;

  options.vnode = (vnode) => {
    // The props of a text node are its text.
    const node = vnode as { props: string | { title?: unknown } };

    if (typeof node.props === "string") node.props = escaped(node.props);
    else if (typeof node.props?.title === "string") node.props.title = escaped(node.props.title);

    previousHook?.(vnode);
  };
}
