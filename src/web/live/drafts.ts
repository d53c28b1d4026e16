/**
 * The values that the user has typed on the live page and not saved yet. The page has one `Drafts`
 * for all servers, so a draft outlives connections, views and its znode.
 */
import type { Stat } from "../../client/index.ts";
import type { ShownValue } from "./value.ts";

/** A znode's value as a server has shown it. */
export interface Stored {
  readonly stat: Stat;
  readonly value: ShownValue;
}

export interface Draft {
  text: string;

  /** The value that the user has changed, or has saved last. */
  base: Stored;
  isSaving: boolean;
}

export class Drafts {
  readonly #byPath = new Map<string, Draft>();

  /** The paths of the drafts that no server is known to have. */
  get unsaved(): string[] {
    return [...this.#byPath].filter(([, draft]) => isUnsaved(draft)).map(([path]) => path);
  }

  get(path: string): Draft | undefined {
    return this.#byPath.get(path);
  }

  /** @param stored is what the editor showed, which matters only for a new draft */
  type(path: string, text: string, stored: Stored): void {
    this.#byPath.getOrInsert(path, { text, base: stored, isSaving: false }).text = text;
    this.settle(path, stored);
  }

  discard(path: string): void {
    this.#byPath.delete(path);
  }

  /**
   * Drops a draft that has nothing to add to what the server shows. A saved draft stays until the
   * server shows that save, so that the old value does not appear in between.
   */
  settle(path: string, { stat, value }: Stored): void {
    const draft = this.#byPath.get(path);
    if (draft === undefined || draft.isSaving || stat.mzxid < draft.base.stat.mzxid) return;

    if (!isUnsaved(draft) || draft.text === editedText(value)) this.discard(path);
  }

  /**
   * Saves the text as it is now. The user may go on typing meanwhile.
   * @param write stores a text, and returns the new Stat
   */
  async save(path: string, write: (text: string) => Promise<Stat>): Promise<void> {
    const draft = this.#byPath.get(path);
    if (draft === undefined || draft.isSaving) return;

    // A browser's text area has turned every line end into "\n".
    const text = draft.text.replaceAll("\n", draft.base.value.lineEnd!);

    draft.isSaving = true;
    try {
      const stat = await write(text);
      draft.base = { stat, value: { ...draft.base.value, text } };
    } finally {
      draft.isSaving = false;
    }
  }
}

export function isUnsaved({ text, base, isSaving }: Draft): boolean {
  return isSaving || text !== editedText(base.value);
}

/** Whether somebody else has changed the znode, or has replaced it, since the draft began. */
export function conflicts(draft: Draft, { stat }: Stored): boolean {
  const { czxid, mzxid } = draft.base.stat;
  return !draft.isSaving && isUnsaved(draft) && (stat.czxid !== czxid || stat.mzxid > mzxid);
}

/** The value as a text area returns it. */
function editedText({ text }: ShownValue): string {
  return text.replaceAll("\r\n", "\n");
}
