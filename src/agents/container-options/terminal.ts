// Reads a container's terminal settings from its ContainerInfo.
import type { ContainerInfo, Parameter, TTYInfo } from "../../contract/types.ts";
import type { TerminalSize } from "../runtime.ts";
import { parseBoolean } from "./docker-values.ts";

/** The traditional terminal size. */
const DEFAULT_SIZE: TerminalSize = { rows: 24, columns: 80 };

/** Programs choose their escape sequences by TERM, and all of them support xterm. */
export const TERMINAL_VARIABLES = { TERM: "xterm" } as const;

/** Returns null if the container requests no terminal. */
export function requestedTerminal(container: ContainerInfo | undefined): TerminalSize | null {
  if (container?.tty_info !== undefined) return terminalSize(container.tty_info);
  return hasTerminal(container?.docker?.parameters) ? DEFAULT_SIZE : null;
}

/** The option `--tty` of `docker run`. */
export function hasTerminal(parameters: readonly Parameter[] = []): boolean {
  return parameters.some(({ key, value }) => key.trim() === "tty" && parseBoolean(value) === true);
}

export function terminalSize({ window_size: size }: TTYInfo): TerminalSize {
  return size === undefined ? DEFAULT_SIZE : { rows: size.rows, columns: size.columns };
}
