/**
 * What signals do to a command that runs until it is stopped. Node's defaults would surprise an
 * operator: it undoes `nohup`, opens a debugger's port on SIGUSR1, and ends on SIGQUIT and SIGUSR2.
 */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";

export interface SignalHandlers {
  /** The command is asked to end. */
  readonly stop: (signal: NodeJS.Signals) => void;
  /** SIGQUIT, with which operators ask Java for a thread dump. Without this handler, it ends. */
  readonly showState?: () => void;
  /** A signal that other daemons take as an order to reload, and that has no effect here. */
  readonly ignored: (signal: NodeJS.Signals) => void;
}

/** Installs the handlers for the rest of the process's life. They do not keep it alive. */
export function handleSignals({ stop, showState, ignored }: SignalHandlers): void {
  process.on("SIGTERM", stop).on("SIGINT", stop);
  process.on("SIGUSR1", ignored).on("SIGUSR2", ignored);
  if (showState !== undefined) process.on("SIGQUIT", showState);

  // A command ends with its terminal, unless it was started with `nohup`. Node has forgotten that
  // by now, but `nohup` also takes the output away from the terminal. Both the shell and the kernel
  // may send the signal, which must not count as a second order to stop.
  let endsWithTerminal = isatty(1) || isatty(2);
  process.on("SIGHUP", (signal) => {
    if (endsWithTerminal) {
      endsWithTerminal = false;
      stop(signal);
    } else {
      ignored(signal);
    }
  });

  // At its exit, Node restores the settings of its terminal. It aborts with a core dump if the
  // terminal has gone, but leaves closed descriptors alone.
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  process.once("exit", () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
