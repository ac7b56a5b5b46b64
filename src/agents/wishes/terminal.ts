// Reads a container's terminal settings from its ContainerInfo.
import type { ContainerInfo, Parameter, TTYInfo } from "../../contract/types.ts";
import type { TerminalSize } from "../runtime.ts";
import { readSwitch } from "./sizes.ts";

/** The traditional terminal size. */
const USUAL: TerminalSize = { rows: 24, columns: 80 };

/** Programs choose their escape sequences by TERM, and all of them support xterm. */
export const TERMINAL_VARIABLES = { TERM: "xterm" } as const;

/** Returns null if the container requests no terminal. */
export function terminalOf(container: ContainerInfo | undefined): TerminalSize | null {
  if (container?.tty_info !== undefined) return sizeOf(container.tty_info);
  return hasTerminal(container?.docker?.parameters) ? USUAL : null;
}

/** The option `--tty` of `docker run`. */
export function hasTerminal(parameters: readonly Parameter[] = []): boolean {
  return parameters.some(({ key, value }) => key.trim() === "tty" && readSwitch(value) === true);
}

export function sizeOf({ window_size: size }: TTYInfo): TerminalSize {
  return size === undefined ? USUAL : { rows: size.rows, columns: size.columns };
}
