/**
 * The live page's tab "Data": the tree of znodes, with values, search and editing, as far as the
 * server permits. A `Znodes` object has the client and the state; these components draw it.
 */

import { useEffect, useReducer, useState } from "preact/hooks";
import { timeText } from "../player/state-texts.ts";
import type { Source } from "./source.ts";
import { storedText } from "./value.ts";
import { visibleName } from "./visible-name.ts";
import { childOf, type SearchResult } from "./znode-search.ts";
import { type Selected, Znodes } from "./znodes.ts";

/** A browser does not tell a page why a WebSocket was refused. */
const CONNECTING =
  "Connecting … If the server's data was replaced, reload this page. If it still cannot connect, " +
  "the server does not accept it as a client: see zoetrope.adminClients and " +
  "zoetrope.adminOrigins in its zoo.cfg.";

const NOT_SERVING = "The server does not serve clients at the moment.";

/** The session lasts as long as the component. */
export function ZnodeBrowser({ source }: { readonly source: Source }) {
  const { url, status } = source;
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

  // Without a connection the tree may be out of date. It is only hidden, so that an edit is kept.
  const whyNotConnected = status?.mode == null ? NOT_SERVING : CONNECTING;
  const outage = source.problem ?? (isConnected ? null : whyNotConnected);
  const problem = znodes.selectionProblem ?? znodes.problem;

  return (
    <div class="znodes">
      {outage !== null && <p class="problem">{outage}</p>}
      <div class="znode-tools">
        <input
          type="search"
          aria-label="Search for znodes"
          placeholder="Search paths"
          onInput={({ currentTarget }) => void znodes.search(currentTarget.value)}
          onKeyDown={({ key, currentTarget }) => {
            if (key === "Enter") void znodes.search(currentTarget.value);
          }}
        />
        <Login znodes={znodes} />
      </div>
      <div class="znode-columns" hidden={outage !== null}>
        {znodes.found === null ? (
          <Branch znodes={znodes} path="/" name="/" />
        ) : (
          <Hits znodes={znodes} found={znodes.found} />
        )}
        <section aria-label="Selected znode">
          {problem !== null && (
            <p class="problem" role="alert">
              {problem}
            </p>
          )}
          {znodes.selected !== null && (
            <Details
              key={`${znodes.selected.path} ${znodes.selected.stat.czxid}`}
              znodes={znodes}
              selected={znodes.selected}
            />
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
        void znodes.authenticate(credentials);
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
        aria-pressed={znodes.selectedPath === path}
        onClick={() => znodes.select(path)}
      >
        {visibleName(name)}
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
function Hits({ znodes, found }: { readonly znodes: Znodes; readonly found: SearchResult }) {
  return (
    <div class="branch" aria-live="polite">
      <p class="hint">As of {timeText(znodes.searchedAtMs)}. Press Enter to search again.</p>
      {found.note !== "" && <p>{found.note}</p>}
      {found.hits.map((path) => (
        <button type="button" class="name hit" key={path} onClick={() => znodes.select(path)}>
          {visibleName(path)}
        </button>
      ))}
    </div>
  );
}

interface DetailsProps {
  readonly znodes: Znodes;
  readonly selected: Selected;
}

/** What the user has typed, what it is to be stored as, and the version that it is based on. */
interface Edit {
  readonly text: string;
  readonly stored: string;
  readonly version: number;
}

/** The selected node: its data in an editor, buttons that change it, and its stat. */
function Details({ znodes, selected: { path, stat, value, acl } }: DetailsProps) {
  const [edit, setEdit] = useState<Edit | null>(null);
  const [child, setChild] = useState("");
  const { zk } = znodes;

  // Saving fails if somebody else has changed the node since the edit began.
  const save = async (): Promise<void> => {
    if (edit !== null && (await znodes.act(zk.setData(path, edit.stored, edit.version)))) {
      setEdit(null);
    }
  };

  const add = async (): Promise<void> => {
    if (await znodes.act(zk.create(childOf(path, child), ""))) setChild("");
  };

  const remove = (): void => {
    if (confirm(`Delete ${visibleName(path)}?`)) void znodes.act(zk.delete(path, stat.version));
  };

  return (
    <>
      <h3>{visibleName(path)}</h3>
      <textarea
        aria-label={`Data of ${path}`}
        readOnly={value.lineEnd === null}
        spellcheck={false}
        value={edit?.text ?? value.text}
        onInput={({ currentTarget: { value: text } }) =>
          setEdit({ text, stored: storedText(text, value), version: edit?.version ?? stat.version })
        }
      />
      <p class="znode-tools">
        <span>
          {value.kind}, {stat.dataLength} bytes. {value.note}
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
