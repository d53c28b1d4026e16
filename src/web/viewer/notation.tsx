/** The legend of the charts, which each page keeps behind a button "?". */
import { useId } from "preact/hooks";

export function Notation() {
  return (
    <>
      <p>
        An arrow reads <code>event [guard] / action</code>. Events are blue if they come from the
        network, purple from the disk, and red from a clock. Only a guard that runs stands in
        brackets, and words in <i>italics</i> only explain. Guards are tried in the order of their
        numbers.
      </p>
      <p>
        Bold arrows are the normal way, and grey ones are the ways to give up. In the observer's
        chart, yellow marks what differs from the follower's.
      </p>
      <p>
        A stacked box has states inside, and its + opens it. Dashed boxes are active together. An
        arrow that begins at the border of a box applies to all states in that box, unless its label
        says <i>(from …)</i>. Most events that change no state are listed in the details.
      </p>
    </>
  );
}

/** For a chart that is only a part of its page. */
export function NotationButton({ rule }: { readonly rule: string }) {
  const id = useId();
  return (
    <>
      <button type="button" aria-label="How to read the chart" popovertarget={id}>
        ?
      </button>
      <div id={id} class="notation" popover="auto">
        {rule !== "" && <p>{rule}</p>}
        <Notation />
      </div>
    </>
  );
}
