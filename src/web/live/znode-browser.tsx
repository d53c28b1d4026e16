/**
 * The live page's tab "Data": the tree of znodes, with values, search and editing, as far as the
 * server permits. A `Znodes` object has the client and the state; these components draw it.
 */

import { useEffect, useReducer, useState } from "preact/hooks";
import { timeText } from "../player/state-texts.ts";
import { childOf, type Selected, Znodes } from "./znodes.ts";

const NOT_ADMITTED =
  "The server does not accept this page as a client: see zoetrope.adminClients and " +
  "zoetrope.adminOrigins in its zoo.cfg.";

/** `url` is that of the server's AdminServer. The session lasts as long as the component. */
export function ZnodeBrowser({ url }: { readonly url: string }) {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [znodes, setZnodes] = useState<Znodes | null>(null);
  useEffect(() => {
    const opened = new Znodes(url, () => redraw(undefined));
    setZnodes(opened);
    return () => opened.close();
  }, [url]);

  if (znodes === null) return null;
  const { state } = znodes.zk;
  const isConnected = state === "connected" || state === "readOnly";

  return (
    <div class="znodes">
      {!isConnected && <p class="problem">{NOT_ADMITTED}</p>}
      <div class="znode-tools">
        <input
          type="search"
          aria-label="Search for znodes"
          placeholder="Search paths"
          onInput={({ currentTarget }) => void znodes.search(currentTarget.value.trim())}
        />
        <Login znodes={znodes} />
      </div>
      <div class="znode-columns">
        {znodes.hits === null ? (
          <Branch znodes={znodes} path="/" name="/" />
        ) : (
          <Hits znodes={znodes} />
        )}
        <section aria-label="Selected znode">
          {znodes.problem !== null && (
            <p class="problem" role="alert">
              {znodes.problem}
            </p>
          )}
          {znodes.selected !== null && (
            <Details key={znodes.selected.path} znodes={znodes} selected={znodes.selected} />
          )}
        </section>
      </div>
    </div>
  );
}

/** Adds credentials of the scheme `digest` to the page's session. */
function Login({ znodes }: { readonly znodes: Znodes }) {
  const [credentials, setCredentials] = useState("");
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        void znodes.act(znodes.zk.addAuth("digest", credentials));
        setCredentials("");
      }}
    >
      <input
        type="password"
        aria-label="user:password"
        placeholder="user:password"
        autocomplete="off"
        value={credentials}
        onInput={({ currentTarget }) => setCredentials(currentTarget.value)}
      />
      <button type="submit" disabled={!credentials.includes(":")}>
        Authenticate
      </button>
    </form>
  );
}

interface BranchProps {
  readonly znodes: Znodes;
  readonly path: string;
  readonly name: string;
}

/** The maximum number of children that are shown, because a node may have a million. */
const MAX_SHOWN = 500;

/** A node of the tree and, if it is open, its children. */
function Branch({ znodes, path, name }: BranchProps) {
  const node = znodes.open.get(path);
  const children = node?.children ?? [];

  return (
    <div class="branch">
      <button
        type="button"
        class="fold"
        aria-expanded={node !== undefined}
        aria-label={`Children of ${path}`}
        onClick={() => znodes.toggle(path)}
      >
        {node === undefined ? "▸" : "▾"}
      </button>
      <button
        type="button"
        class="name"
        aria-pressed={znodes.selected?.path === path}
        onClick={() => znodes.select(path)}
      >
        {name}
      </button>
      {node !== undefined && (
        <div class="children">
          {node.problem !== null && <span class="problem">{node.problem}</span>}
          {children.slice(0, MAX_SHOWN).map((child) => (
            <Branch key={child} znodes={znodes} path={childOf(path, child)} name={child} />
          ))}
          {children.length > MAX_SHOWN && (
            <span>and {children.length - MAX_SHOWN} more: search for them</span>
          )}
        </div>
      )}
    </div>
  );
}

/** The results of a search, which replace the tree. */
function Hits({ znodes }: { readonly znodes: Znodes }) {
  return (
    <div class="branch" aria-live="polite">
      {znodes.hits?.length === 0 && "Nothing yet."}
      {znodes.hits?.map((path) => (
        <button type="button" class="name hit" key={path} onClick={() => znodes.select(path)}>
          {path}
        </button>
      ))}
    </div>
  );
}

interface DetailsProps {
  readonly znodes: Znodes;
  readonly selected: Selected;
}

/** The selected node: its data in an editor, buttons that change it, and its stat. */
function Details({ znodes, selected: { path, stat, value, acl } }: DetailsProps) {
  /** The user's edit and the version that it is based on; null if there is none. */
  const [edit, setEdit] = useState<{ readonly text: string; readonly version: number } | null>(
    null,
  );
  const [child, setChild] = useState("");
  const { zk } = znodes;

  // Saving fails if somebody else has changed the node since the edit began.
  const save = async (): Promise<void> => {
    if (edit !== null && (await znodes.act(zk.setData(path, edit.text, edit.version)))) {
      setEdit(null);
    }
  };

  const add = async (): Promise<void> => {
    if (await znodes.act(zk.create(childOf(path, child), ""))) setChild("");
  };

  const remove = (): void => {
    if (confirm(`Delete ${path}?`)) void znodes.act(zk.delete(path, stat.version));
  };

  return (
    <>
      <h3>{path}</h3>
      <textarea
        aria-label={`Data of ${path}`}
        readOnly={!value.isText}
        spellcheck={false}
        value={edit?.text ?? value.text}
        onInput={({ currentTarget }) =>
          setEdit({ text: currentTarget.value, version: edit?.version ?? stat.version })
        }
      />
      <p class="znode-tools">
        <span>
          {value.kind}, {stat.dataLength} bytes
        </span>
        <button type="button" disabled={edit === null} onClick={() => void save()}>
          Save
        </button>
        <button type="button" disabled={edit === null} onClick={() => setEdit(null)}>
          Discard
        </button>
        <button type="button" class="danger" disabled={path === "/"} onClick={remove}>
          Delete
        </button>
        <input
          aria-label="Name of a new child"
          placeholder="new child"
          value={child}
          onInput={({ currentTarget }) => setChild(currentTarget.value)}
        />
        <button type="button" disabled={child === ""} onClick={() => void add()}>
          Create
        </button>
      </p>
      <dl>
        {statRows(stat, acl).map(([name, fact]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{fact}</dd>
          </div>
        ))}
      </dl>
    </>
  );
}

/** The stat and the ACL as pairs of a heading and a text. */
function statRows(
  stat: Selected["stat"],
  acl: readonly string[],
): readonly (readonly [string, string])[] {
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
