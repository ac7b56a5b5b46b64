// Parses the bodies of the requests that create and start an exec.
import type { TerminalWindow } from "../../sdk/agent/process-io.ts";
import { EngineError } from "../http/errors.ts";
import type { Container } from "../model.ts";
import { Fields } from "../networks/fields.ts";
import { detachKeysOf } from "./hijacked.ts";
import { TERMINAL_SIZE_MAX } from "./limits.ts";
import type { ExecConfig } from "./model.ts";

export function parseExecConfig(body: unknown, { definition: { config } }: Container): ExecConfig {
  const fields = new Fields(body);
  const argv = typeof fields.get("Cmd") === "string" ? [fields.text("Cmd")] : fields.texts("Cmd");
  if (argv.length === 0) throw new EngineError(400, "No exec command specified");
  const [user, workingDir, env] = [fields.text("User"), fields.text("WorkingDir"), fields.texts("Env")];
  if ([...argv, ...env, user, workingDir].some((text) => text.includes("\0")))
    throw new EngineError(400, "Cmd, Env, User and WorkingDir cannot contain a NUL character");
  return {
    argv,
    user,
    workingDir,
    env: env.filter((entry) => isAssignment(entry, config.Env ?? [])),
    isPrivileged: fields.boolean("Privileged"),
    hasTerminal: fields.boolean("Tty"),
    window: windowOf(fields, fields.boolean("Tty")),
    hasInput: fields.boolean("AttachStdin"),
    hasStdout: fields.boolean("AttachStdout"),
    hasStderr: fields.boolean("AttachStderr"),
    detachKeys: detachKeysOf(fields.text("DetachKeys")),
  };
}

/** A name without a value asks for the variable to be unset, which it is unless the container sets it. */
function isAssignment(entry: string, inherited: readonly string[]): boolean {
  if (entry.indexOf("=") > 0) return true;
  if (entry === "" || entry.startsWith("="))
    throw new EngineError(400, `invalid environment variable: ${entry}`);
  if (!inherited.some((each) => each.startsWith(`${entry}=`))) return false;
  throw new EngineError(
    400,
    `Env: an exec cannot unset the container's variable ${entry}; use ${entry}= or env -u ${entry}`,
  );
}

export interface ExecStart {
  readonly isDetached: boolean;
  /** Decides only whether the output has frames. */
  readonly isRaw: boolean;
  readonly window: TerminalWindow | undefined;
}

export function parseExecStart(body: unknown, { hasTerminal = false }: ExecConfig): ExecStart {
  const fields = new Fields(body);
  return {
    isDetached: fields.boolean("Detach"),
    isRaw: fields.boolean("Tty"),
    window: windowOf(fields, hasTerminal),
  };
}

function windowOf(fields: Fields, hasTerminal: boolean): TerminalWindow | undefined {
  const size = fields.get("ConsoleSize") ?? [0, 0];
  const isSize = (value: unknown) =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= TERMINAL_SIZE_MAX;
  if (!Array.isArray(size) || size.length !== 2 || !size.every(isSize))
    throw new EngineError(400, `ConsoleSize must be a height and a width from 0 to ${TERMINAL_SIZE_MAX}`);
  const [rows, columns] = size as [number, number];
  return hasTerminal && rows > 0 && columns > 0 ? { rows, columns } : undefined;
}
