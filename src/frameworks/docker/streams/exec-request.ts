// Parses the bodies of the requests that create and start an exec.
import type { TerminalWindow } from "../../sdk/agent/index.ts";
import { flag, honored, objectOf, opaque, text, texts, words } from "../containers/request/decode.ts";
import { invalid } from "../http/errors.ts";
import type { Container } from "../model.ts";
import { detachKeysOf } from "./hijacked.ts";
import { TERMINAL_SIZE_MAX } from "./limits.ts";
import type { ExecConfig } from "./model.ts";

const FLAGS = ["Privileged", "Tty", "Detach", "AttachStdin", "AttachStdout", "AttachStderr"] as const;

/** The fields of both requests. Some clients send the first body again in the second. */
const EXEC = objectOf({
  Cmd: honored(words),
  Env: honored(texts),
  ConsoleSize: honored(opaque),
  ...Object.fromEntries(["User", "WorkingDir", "DetachKeys"].map((name) => [name, honored(text)])),
  ...Object.fromEntries(FLAGS.map((name) => [name, honored(flag)])),
});

type Fields = Readonly<
  Partial<
    Record<"Cmd" | "Env", readonly string[]> &
      Record<"User" | "WorkingDir" | "DetachKeys", string> &
      Record<(typeof FLAGS)[number], true> & { ConsoleSize: unknown }
  >
>;

/** The responses have no warnings, so unknown fields are ignored as in Docker. */
function decode(body: unknown): Fields {
  return EXEC.decode(body, "", () => undefined) as Fields;
}

export function parseExecConfig(body: unknown, { definition: { config } }: Container): ExecConfig {
  const fields = decode(body);
  const { Cmd: argv = [], User: user = "", WorkingDir: workingDir = "", Env: env = [] } = fields;
  if (argv.length === 0) throw invalid("No exec command specified");
  return {
    argv,
    user,
    workingDir,
    env: env.filter((entry) => isAssignment(entry, config.Env ?? [])),
    isPrivileged: fields.Privileged === true,
    hasTerminal: fields.Tty === true,
    window: windowOf(fields, fields.Tty === true),
    hasInput: fields.AttachStdin === true,
    hasStdout: fields.AttachStdout === true,
    hasStderr: fields.AttachStderr === true,
    detachKeys: detachKeysOf(fields.DetachKeys ?? ""),
  };
}

/** A name without a value asks for the variable to be unset, which it is unless the container sets it. */
function isAssignment(entry: string, inherited: readonly string[]): boolean {
  if (entry.indexOf("=") > 0) return true;
  if (entry === "" || entry.startsWith("=")) throw invalid(`invalid environment variable: ${entry}`);
  if (!inherited.some((each) => each.startsWith(`${entry}=`))) return false;
  throw invalid(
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
  const fields = decode(body);
  return {
    isDetached: fields.Detach === true,
    isRaw: fields.Tty === true,
    window: windowOf(fields, hasTerminal),
  };
}

function windowOf(fields: Fields, hasTerminal: boolean): TerminalWindow | undefined {
  const size = fields.ConsoleSize ?? [0, 0];
  const isSize = (value: unknown) =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= TERMINAL_SIZE_MAX;
  if (!Array.isArray(size) || size.length !== 2 || !size.every(isSize))
    throw invalid(`ConsoleSize must be a height and a width from 0 to ${TERMINAL_SIZE_MAX}`);
  const [rows, columns] = size as [number, number];
  return hasTerminal && rows > 0 && columns > 0 ? { rows, columns } : undefined;
}
