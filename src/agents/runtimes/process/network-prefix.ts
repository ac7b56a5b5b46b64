// Builds the command prefix that moves a plain process into its network namespace, sets its hostname and bind-mounts
// its name resolution files. Each program execs the next, so the PID does not change.
import type { JoinedNetwork } from "../../../contract/container-options/network-types.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { findProgram } from "../programs.ts";

/** Arguments: the path of mount(1), the hostname, source and target pairs up to `--`, and the command. */
const SETUP = [
  "unset OLDPWD PWD SHLVL",
  'mount=$1; printf %s "$2" >/proc/sys/kernel/hostname || exit 125; shift 2',
  'while [ "$1" != -- ]; do if [ -e "$2" ]; then "$mount" --bind "$1" "$2" || exit 125; fi; shift 2; done',
  'shift; unset mount; exec "$@"',
].join("\n");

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
