/**
 * The live page's tab "Shell": zkCli's commands in the browser, with a session on the selected
 * server.
 */
import { useEffect, useReducer, useState } from "preact/hooks";
import type { ClientRuntime } from "../../client/io.ts";
import { registerRuntime } from "../../client/runtime-registry.ts";
import { Shell } from "../../client/shell/shell.ts";
import { type ConsoleLine, ShellPanel } from "../player/shell.tsx";
import { remoteRuntime } from "./remote-runtime.ts";

const SESSION_TIMEOUT_MS = 30_000;

interface Session {
  readonly shell: Shell;
  readonly lines: ConsoleLine[];
  /** Stored here because the registry refers to it only weakly (src/client/runtime-registry.ts). */
  readonly runtime: ClientRuntime;
}

/** `url` is that of the server's AdminServer. The session lasts as long as the component. */
export function ServerShell({ url, isShown }: { readonly url: string; readonly isShown: boolean }) {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [session, setSession] = useState<Session | null>(null);

  useEffect(() => {
    // The shell connects by host name, so the runtime with WebSockets is registered under one.
    const host = new URL(url).host.replace(/\W+/g, "-");
    const runtime = remoteRuntime(url);
    const unregister = registerRuntime([host], runtime);

    const lines: ConsoleLine[] = [];
    const printAs = (kind: ConsoleLine["kind"]) => (text: string) => {
      lines.push({ kind, text });
      redraw(undefined);
    };
    const shell = new Shell({
      server: host,
      timeoutMs: SESSION_TIMEOUT_MS,
      readOnly: true,
      print: printAs("printed"),
      printError: printAs("error"),
    });

    setSession({ shell, lines, runtime });
    return () => {
      void shell.close();
      unregister();
    };
  }, [url]);

  if (session === null) return null;
  const { shell, lines } = session;
  return (
    <ShellPanel
      lines={lines}
      prompt="zk"
      focused={isShown}
      typed={(line) => {
        lines.push({ kind: "typed", text: line });
        redraw(undefined);
        void shell.line(line).then(() => redraw(undefined));
      }}
    />
  );
}
