// Manages the local terminal while it is connected to a remote process.
import type { TerminalWindow } from "./session.ts";

export interface OwnTerminal {
  /** Raw mode forwards each key immediately, including Ctrl-C. */
  readonly isRaw: boolean;
  /** Called when the window size changes. */
  resize(window: TerminalWindow): void;
}

export async function inOwnTerminal<Value>(
  { isRaw, resize }: OwnTerminal,
  work: () => Promise<Value>,
): Promise<Value> {
  const { stdin, stdout } = process;
  const tell = (): void => resize(windowOf(stdout));
  if (isRaw) stdin.setRawMode(true);
  stdout.on("resize", tell);
  try {
    return await work();
  } finally {
    if (isRaw) stdin.setRawMode(false);
    stdout.off("resize", tell);
    stdin.unref?.();
  }
}

/** Defaults to 80x24 if the stream is not a terminal. */
export function windowOf({ rows = 24, columns = 80 }: NodeJS.WriteStream): TerminalWindow {
  return { rows, columns };
}

/** Required when -i and -t are both set. */
export function assertTerminal(): void {
  if (process.stdin.isTTY) return;
  throw new Error("-t requires standard input to be a terminal; use -i alone for piped input");
}
