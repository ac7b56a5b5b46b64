// The xterm.js terminal. It is a separate bundle, loaded only when the user opens a shell.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import { withStyleSheets } from "./adopted-styles.ts";
import { openSession, type Session, type SessionTarget } from "./session.ts";
import "@xterm/xterm/css/xterm.css";

/** @param onExit receives a message when the session ends or fails to open @returns a function that closes and removes the terminal */
export function openTerminal(
  container: HTMLElement,
  target: SessionTarget,
  onExit: (message: string) => void,
): () => void {
  const style = getComputedStyle(container);
  const terminal = new Terminal({
    fontFamily: style.fontFamily,
    fontSize: 13,
    theme: { background: style.backgroundColor, foreground: style.color, cursor: style.color },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  withStyleSheets(() => terminal.open(container));
  fit.fit();
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(container);
  let session: Session | null = null;
  let isClosed = false;
  const size = () => ({ rows: terminal.rows, columns: terminal.cols });
  const finish = (message: string): void => {
    terminal.options.disableStdin = true;
    if (!isClosed) onExit(message);
  };
  terminal.onData((text) => session?.sendInput(text));
  terminal.onResize(() => session?.resize(size()));
  openSession(target, size(), (bytes) => terminal.write(bytes), finish).then(
    (opened) => {
      session = opened;
      if (isClosed) opened.close();
      else terminal.focus();
    },
    (error: Error) => finish(error.message),
  );
  return () => {
    isClosed = true;
    observer.disconnect();
    session?.close();
    terminal.dispose();
  };
}
