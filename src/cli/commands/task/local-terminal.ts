// Manages the local terminal while it is connected to a remote process.
import type { TerminalWindow } from "../../../frameworks/sdk/agent/process-io.ts";

export interface LocalTerminal {
  /** Raw mode forwards each key immediately, including Ctrl-C. */
  readonly isRaw: boolean;
  /** Called when the window size changes. */
  resize(window: TerminalWindow): void;
}

export async function withLocalTerminal<Value>(
  { isRaw, resize }: LocalTerminal,
  work: () => Promise<Value>,
): Promise<Value> {
  const { stdin, stdout } = process;
  const onResize = (): void => resize(windowSize(stdout));
  if (isRaw) stdin.setRawMode(true);
  stdout.on("resize", onResize);
  try {
    return await work();
  } finally {
    if (isRaw) stdin.setRawMode(false);
    stdout.off("resize", onResize);
    stdin.unref?.();
  }
}

/** Defaults to 80x24 if the stream is not a terminal. */
export function windowSize({ rows = 24, columns = 80 }: NodeJS.WriteStream): TerminalWindow {
  return { rows, columns };
}

/** Required when -i and -t are both set. */
export function assertTerminal(): void {
  if (process.stdin.isTTY) return;
  throw new Error("-t requires standard input to be a terminal; use -i alone for piped input");
}
