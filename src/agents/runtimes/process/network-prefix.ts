// Builds the command prefix that moves a plain process into its network namespace, sets its hostname and bind-mounts
// its name resolution files. Each program execs the next, so the PID does not change.
import { readFileSync } from "node:fs";
import type { JoinedNetwork } from "../../../contract/container-options/network-types.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { findProgram } from "../programs.ts";

const SETUP = readFileSync(new URL("./scripts/enter-network.sh", import.meta.url), "utf8");

/** Returns the arguments to prepend to the command. Rejects with a RuntimeFailure if a required program is missing. */
export async function networkPrefix({
  namespace,
  hostname,
  files,
}: JoinedNetwork): Promise<readonly string[]> {
  const [nsenter, unshare, mount] = await Promise.all(["nsenter", "unshare", "mount"].map(findTool));
  return [
    ...[nsenter, `--net=${namespace}`, "--"],
    ...[unshare, "--mount", "--uts", "--propagation", "slave", "--"],
    ...["/bin/sh", "-c", SETUP, "/bin/sh", mount, hostname],
    ...files.flatMap(({ source, target }) => [source, target]),
    "--",
  ].filter((arg) => arg !== undefined);
}

async function findTool(name: string): Promise<string> {
  const path = await findProgram(name, undefined, "/", undefined);
  if (path !== undefined) return path;
  const text = `container networking requires ${name}: install the packages util-linux and mount`;
  throw new RuntimeFailure("unavailable", text);
}
