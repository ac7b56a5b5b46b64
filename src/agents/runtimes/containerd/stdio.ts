// Sets up a container's stdio. Output goes through the output script to the sandbox files. A terminal also has an input
// FIFO, which a wrapper script holds open because containerd would hang up the terminal on EOF.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { ContainerSpec } from "../../runtime.ts";
import { quote } from "../process/shim-script.ts";
import { createTerminalFiles, type TerminalFiles } from "../terminals.ts";
import { logUri } from "./output-script.ts";
import type { Session } from "./session.ts";

export interface ContainerStdio {
  readonly stdin: string;
  readonly stdout: string;
  readonly stderr: string;
  readonly terminal: boolean;
}

/** The directory for a container's terminal files. */
export function terminalDir({ directory }: Pick<Session, "directory">, id: ContainerId): string {
  return join(directory, "terminals", id);
}

export async function prepareStdio(session: Session, spec: ContainerSpec): Promise<ContainerStdio> {
  if (spec.terminal === undefined) {
    const output = logUri(session.outputScript, spec.sandbox);
    return { stdin: "", stdout: output, stderr: output, terminal: false };
  }
  const dir = terminalDir(session, spec.id);
  const files = await createTerminalFiles(dir);
  const script = join(dir, "output.sh");
  await writeFile(script, terminalScript(session.outputScript, files), { mode: 0o600 });
  return {
    stdin: files.inputFifo,
    stdout: logUri(script, spec.sandbox),
    stderr: "",
    terminal: true,
  };
}

/** A terminal has a single output stream. The stderr descriptor is redirected, because it would never reach EOF. */
function terminalScript(outputScript: string, { inputFifo, flushed }: TerminalFiles): string {
  return [
    "trap '' HUP PIPE TERM",
    `exec 8<>${quote(inputFifo)}`,
    `/bin/sh ${quote(outputScript)} "$1" 4</dev/null`,
    `: 2>/dev/null >${quote(flushed)}`,
    "",
  ].join("\n");
}
