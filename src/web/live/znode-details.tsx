/** The selected znode on the live page: an editor for its data, its buttons and its stat. */
import { useState } from "preact/hooks";
import { timeText } from "../player/state-texts.ts";
import { conflicts, isUnsaved } from "./drafts.ts";
import { visibleName } from "./visible-name.ts";
import { childOf } from "./znode-search.ts";
import type { Selected, Znodes } from "./znodes.ts";

interface Props {
  readonly znodes: Znodes;
  readonly path: string;

  /** null while it is not known, or if the znode does not exist or cannot be read. */
  readonly selected: Selected | null;
}

/** Without the znode, only a draft of it is shown. */
export function ZnodeDetails({ znodes, path, selected }: Props) {
  const [child, setChild] = useState("");
  const draft = znodes.drafts.get(path);
  const stored = selected ?? draft?.base;
  if (stored === undefined) return null;

  const { value, stat } = draft?.base ?? stored;
  const hasEdit = draft !== undefined && isUnsaved(draft);
  const theirs = draft && selected && conflicts(draft, selected) ? selected : null;
  const saveWord = theirs ? "Overwrite" : "Save";
  const canWrite = selected !== null && !znodes.isWriting;

  const add = async (): Promise<void> => {
    const isCreated = await znodes.create(childOf(path, child));
    if (isCreated) setChild((typed) => (typed === child ? "" : typed));
  };

  const remove = (): void => {
    const question = `Delete ${visibleName(path)}${hasEdit ? ", and discard your edit" : ""}?`;
    if (confirm(question)) void znodes.delete(selected!);
  };

  return (
    <>
      <h3>{visibleName(path)}</h3>
      <textarea
        aria-label={`Data of ${path}`}
        readOnly={value.lineEnd === null}
        spellcheck={false}
        value={draft?.text ?? value.text}
        onInput={({ currentTarget }) => znodes.type(path, currentTarget.value, stored)}
      />
      {theirs && (
        <>
          <p class="problem" role="alert">
            Somebody has changed this znode since you began to edit it. The server now has this{" "}
            {theirs.value.kind} value. {theirs.value.note}
          </p>
          <textarea aria-label={`Stored value of ${path}`} readOnly value={theirs.value.text} />
        </>
      )}
      <p class="znode-tools">
        <span>
          {hasEdit ? "Not saved." : `${value.kind}, ${stat.dataLength} bytes. ${value.note}`}
        </span>
        <button
          type="button"
          disabled={!hasEdit || !canWrite}
          onClick={() => void znodes.save(path, theirs ?? draft!.base)}
        >
          {draft?.isSaving ? "Saving …" : saveWord}
        </button>
        <button
          type="button"
          disabled={!hasEdit || draft.isSaving}
          onClick={() => znodes.discard(path)}
        >
          Discard
        </button>
        <button type="button" class="danger" disabled={path === "/" || !canWrite} onClick={remove}>
          Delete
        </button>
        <input
          aria-label="Name of a new child"
          placeholder="new child"
          value={child}
          onInput={({ currentTarget }) => setChild(currentTarget.value)}
        />
        <button type="button" disabled={child === "" || !canWrite} onClick={() => void add()}>
          Create
        </button>
      </p>
      {selected && (
        <dl>
          {statRows(selected).map(([name, fact]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{fact}</dd>
            </div>
          ))}
        </dl>
      )}
    </>
  );
}

/** The stat and the ACL as pairs of a heading and a text. */
function statRows({ stat, acl }: Selected): readonly (readonly [string, string])[] {
  const moment = (ms: number): string =>
    ms === 0 ? "at the beginning" : `${new Date(ms).toLocaleDateString()} ${timeText(ms)}`;

  return [
    ["created", `${moment(stat.ctime)}, zxid 0x${stat.czxid.toString(16)}`],
    [
      "data changed",
      `${moment(stat.mtime)}, zxid 0x${stat.mzxid.toString(16)}, version ${stat.version}`,
    ],
    [
      "children",
      `${stat.numChildren}, changed ${stat.cversion} times, ` +
        `last with zxid 0x${stat.pzxid.toString(16)}`,
    ],
    [
      "owner",
      stat.ephemeralOwner === 0n
        ? "none: not ephemeral"
        : `session 0x${stat.ephemeralOwner.toString(16)}`,
    ],
    ["ACL", `${acl.join(", ")}, version ${stat.aversion}`],
  ];
}
