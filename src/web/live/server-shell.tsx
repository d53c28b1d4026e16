/** zkCli's commands, executed by the selected server. */
import { useEffect, useReducer, useState } from "preact/hooks";
import type { ClientRuntime } from "../../client/io.ts";
import { registerRuntime } from "../../client/runtime-registry.ts";
import { Shell } from "../../client/shell/shell.ts";
import { type ConsoleLine, ShellPanel } from "../player/shell.tsx";
import { worldAt } from "./remote-runtime.ts";

const SESSION_TIMEOUT_MS = 30_000;

interface Session {
  readonly shell: Shell;
  readonly lines: ConsoleLine[];
  /** Stored here because the registry refers to it only weakly (src/client/runtime-registry.ts). */
  readonly runtime: ClientRuntime;
}

export function ServerShell({ url }: { readonly url: string }) {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [session, setSession] = useState<Session | null>(null);
  useEffect(() => {
    const name = new URL(url).host.replace(/\W+/g, "-");
    const runtime = worldAt(url);
    const release = registerRuntime([name], runtime);
    const lines: ConsoleLine[] = [];
    const add = (kind: ConsoleLine["kind"]) => (text: string) => {
      lines.push({ kind, text });
      redraw(undefined);
    };
    const options = {
      timeoutMs: SESSION_TIMEOUT_MS,
      readOnly: true,
      print: add("printed"),
      printError: add("error"),
    };
    const shell = new Shell({ server: name, ...options });
    setSession({ shell, lines, runtime });
    return () => {
      void shell.close();
      release();
    };
  }, [url]);
  if (session === null) return null;
  const { shell, lines } = session;
  return (
    <ShellPanel
      lines={lines}
      prompt="zk"
      focused
      typed={(line) => {
        lines.push({ kind: "typed", text: line });
        redraw(undefined);
        void shell.line(line).then(() => redraw(undefined));
      }}
    />
  );
}
