// Converts a CommandInfo to argv, taking the image's entrypoint and command into account. Containers of type DOCKER
// follow Docker's rules; others follow Mesos'.
import type { CommandInfo, ContainerInfo } from "../../contract/types.ts";
import type { ContainerSpec } from "../runtime.ts";
import { MAX_ARGUMENT_BYTES } from "../runtimes/limits.ts";

type CommandLine = Pick<ContainerSpec, "argv" | "imageCommand">;

/** @param entrypoint the value of Docker's `entrypoint` parameter, if any */
export function toCommandLine(
  command: CommandInfo,
  container?: ContainerInfo,
  entrypoint?: string,
): CommandLine {
  const value = command.value ?? "";
  const isShell = value !== "" && command.shell !== false;
  if (entrypoint !== undefined) {
    const args = value === "" ? (command.arguments ?? []) : [value, ...argumentsOf(command, container)];
    return { argv: [entrypoint, ...(isShell ? ["-c", value] : args)] };
  }
  if (isShell) return { argv: shellArgv(value) };
  if (value !== "") return { argv: [value, ...argumentsOf(command, container)] };
  const imageCommand = container?.type === "DOCKER" ? "entrypoint" : "program";
  return { argv: command.arguments ?? [], imageCommand };
}

/** Describes why the command is unsupported, or returns null. */
export function validateCommandInfo(command: CommandInfo, hasImage: boolean): string | null {
  if ((command.value ?? "") !== "") return null;
  if (!hasImage) return "a command without value (the task has no image to provide one)";
  // Mesos rejects this too, because a shell needs a command to run.
  return command.shell === true
    ? 'a shell command without value (with "shell": false the image\'s own command runs)'
    : null;
}

/**
 * In Mesos' argv form, `value` is the program and `arguments` includes argv[0], which the runtime does not need. For
 * Docker, `arguments` excludes the program; if the first one repeats it, the argv form is assumed.
 */
function argumentsOf(command: CommandInfo, container?: ContainerInfo): readonly string[] {
  const args = command.arguments ?? [];
  return container?.type === "DOCKER" && args[0] !== command.value ? args : args.slice(1);
}

/**
 * Splits a script that exceeds the maximum argument size into several arguments, which the shell joins again. `$0` and
 * `$@` are the same as for a short script.
 */
function shellArgv(script: string): readonly string[] {
  if (Buffer.byteLength(script) <= MAX_ARGUMENT_BYTES) return ["/bin/sh", "-c", script];
  const chunks = script.match(SCRIPT_CHUNK) ?? [];
  const all = chunks.map((_, index) => `\${${index + 1}}`).join("");
  return ["/bin/sh", "-c", `eval "set --; ${all}"`, "/bin/sh", ...chunks];
}

/** 32,000 characters of at most four bytes each fit in one argument. */
const SCRIPT_CHUNK = /.{1,32000}/gsu;
