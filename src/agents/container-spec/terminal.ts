// Reads a container's terminal settings from its ContainerInfo.

import { hasFlag } from "../../contract/container-options/docker-values.ts";
import type { ContainerInfo, TTYInfo } from "../../contract/types.ts";
import type { TerminalSize } from "../runtime.ts";

/** The traditional terminal size. */
const DEFAULT_SIZE: TerminalSize = { rows: 24, columns: 80 };

/** Programs choose their escape sequences by TERM, and all of them support xterm. */
export const TERMINAL_VARIABLES = { TERM: "xterm" } as const;

/** Returns null if the container requests no terminal. */
export function requestedTerminal(container: ContainerInfo | undefined): TerminalSize | null {
  if (container?.tty_info !== undefined) return terminalSize(container.tty_info);
  return hasFlag(container?.docker?.parameters, "tty") ? DEFAULT_SIZE : null;
}

export function terminalSize({ window_size: size }: TTYInfo): TerminalSize {
  return size === undefined ? DEFAULT_SIZE : { rows: size.rows, columns: size.columns };
}
