/** Finds an operation that has seen a value that nobody wrote. It needs no search. */
import { type ForeignOperation, isRead, type Value } from "./events.ts";
import type { ModelName } from "./read-events.ts";

/** Returns the first such operation among those of one key. */
export function sightOfUnwritten(
  operations: readonly ForeignOperation[],
  model: ModelName,
): ForeignOperation | undefined {
  return model === "register" ? inRegister(operations) : inStore(operations);
}

function inRegister(operations: readonly ForeignOperation[]): ForeignOperation | undefined {
  const written = new Set<Value>([null]);
  for (const { f, argument } of operations) {
    if (f === "write") written.add(argument);
    if (f === "cas") written.add((argument as readonly Value[])[1]);
  }

  return operations.find(({ f, outcome, argument, answer }) => {
    if (f === "write" || outcome !== "ok") return false;
    return !written.has(f === "cas" ? (argument as readonly Value[])[0] : answer);
  });
}

/** A value of the store consists of texts that were put or appended. */
function inStore(operations: readonly ForeignOperation[]): ForeignOperation | undefined {
  const texts = new Set(operations.flatMap((one) => (isRead(one) ? [] : String(one.argument))));
  const lengths = new Set([...texts].map(({ length }) => length));

  const consistsOfTexts = (value: string): boolean => {
    // The loop also visits the ends that it adds.
    const ends = new Set([0]);
    for (const end of ends) {
      for (const length of lengths) {
        const isText = end + length <= value.length && texts.has(value.slice(end, end + length));
        if (isText) ends.add(end + length);
      }
    }
    return ends.has(value.length);
  };

  return operations.find((one) => isRead(one) && !consistsOfTexts(String(one.answer ?? "")));
}
