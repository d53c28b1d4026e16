/**
 * The live page's tab "Data": the tree of znodes, with values, search and editing, as far as the
 * server permits. A `Znodes` object has the client and the state; these components draw it.
 */

import { useEffect, useReducer, useState } from "preact/hooks";
import { timeText } from "../player/state-texts.ts";
import type { Drafts } from "./drafts.ts";
import type { Source } from "./source.ts";
import { visibleName } from "./visible-name.ts";
import { ZnodeDetails } from "./znode-details.tsx";
import { childOf, type SearchResult } from "./znode-search.ts";
import { Znodes } from "./znodes.ts";

/** A browser does not tell a page why a WebSocket was refused. */
const CONNECTING =
  "Connecting … If the server's data was replaced, reload this page. If it still cannot connect, " +
  "the server does not accept it as a client: see zoetrope.adminClients and " +
  "zoetrope.adminOrigins in its zoo.cfg.";

const NOT_SERVING = "The server does not serve clients at the moment.";

/** The session lasts as long as the component. */
export function ZnodeBrowser(props: { readonly source: Source; readonly drafts: Drafts }) {
  const { source, drafts } = props;
  const { url, status } = source;
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [znodes, setZnodes] = useState<Znodes | null>(null);
  useEffect(() => {
    const opened = new Znodes(url, drafts, () => redraw(undefined));
    setZnodes(opened);
    return () => opened.close();
  }, [url, drafts]);

  if (znodes === null) return null;
  const { state } = znodes.zk;
  const isConnected = state === "connected" || state === "readOnly";

  // Without a connection the tree may be out of date.
  const whyNotConnected = status?.mode == null ? NOT_SERVING : CONNECTING;
  const outage = source.problem ?? (isConnected ? null : whyNotConnected);
  const problem = znodes.problem ?? znodes.selectionProblem;

  const { selectedPath: path, found } = znodes;
  const tree =
    found === null ? (
      <Branch znodes={znodes} path="/" name="/" />
    ) : (
      <Hits znodes={znodes} found={found} />
    );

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
      <Unsaved znodes={znodes} />
      <div class="znode-columns">
        <div>{outage === null && tree}</div>
        <section aria-label="Selected znode">
          {outage === null && problem !== null && (
            <p class="problem" role="alert">
              {problem}
            </p>
          )}
          {znodes.notice !== null && <p role="status">{znodes.notice}</p>}
          {path !== null && (
            <ZnodeDetails
              key={path}
              znodes={znodes}
              path={path}
              selected={outage === null ? znodes.selected : null}
            />
          )}
        </section>
      </div>
    </div>
  );
}

/** Leads to the edits of other znodes than the selected one, which may no longer be in the tree. */
function Unsaved({ znodes }: { readonly znodes: Znodes }) {
  const paths = znodes.drafts.unsaved.filter((path) => path !== znodes.selectedPath);
  if (paths.length === 0) return null;

  return (
    <p class="znode-tools">
      Not saved:
      {paths.map((path) => (
        <button type="button" key={path} onClick={() => znodes.select(path)}>
          {visibleName(path)}
        </button>
      ))}
    </p>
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
