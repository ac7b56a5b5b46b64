// Mutated code deletes the wrong files and signals the wrong processes. It therefore runs on a copy of the sources, as
// `nobody`, in its own mount, PID, IPC and network namespaces, where only a temporary directory is writable.
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");

const ENTER = `
set -eu
directory=$1 modules=$2 node=$3
shift 3
mount --bind "$modules" "$directory/tepui/node_modules"
mount --bind "$node" "$directory/bin/node"
writable=$(findmnt --list --noheadings --output TARGET --options rw)
echo "$writable" | while read -r target; do
  if mountpoint -q "$target"; then mount -n -o remount,bind,ro "$target"; fi
done
mount -n --rbind "$directory" /tmp
mount -n -o remount,bind,rw /tmp
# A read-only mount does not protect the sockets of the host's daemons.
mount -n -t tmpfs -o ro none /run
ip link set lo up
cd /tmp/tepui
# The shell remains the init process, which reaps orphans and dies with unshare.
setpriv --reuid 65534 --regid 65534 --clear-groups --no-new-privs "$@"
exit
`;

/**
 * @param replaced the contents that differ in the copy, by path
 * @returns the directory that the sandbox sees as /tmp. It is deleted when this process exits.
 */
export function createSandbox(replaced: ReadonlyMap<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), "tepui-mutants-"));
  process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  const list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!node_modules"];
  for (const file of execFileSync("git", list, { cwd: ROOT, encoding: "utf8" }).split("\0"))
    if (file !== "" && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(directory, "tepui", file));
  for (const [file, content] of replaced) writeFileSync(join(directory, "tepui", file), content);
  for (const name of ["tepui/node_modules", "bin"]) mkdirSync(join(directory, name));
  writeFileSync(join(directory, "bin/node"), "");
  chmodSync(directory, 0o1777);
  return directory;
}

/** SIGKILL to the returned process ends all processes of the sandbox. */
export function spawnInSandbox(directory: string, command: readonly string[], env = {}): ChildProcess {
  const namespaces = ["--mount", "--propagation=private", "--pid", "--ipc", "--net", "--mount-proc"];
  const shell = ["sh", "-c", ENTER, "sh", directory, join(ROOT, "node_modules"), process.execPath];
  return spawn("unshare", [...namespaces, "--kill-child", ...shell, ...command], {
    stdio: ["ignore", "ignore", "pipe"],
    env: { ...env, HOME: "/tmp", PATH: "/tmp/bin:/usr/sbin:/usr/bin:/sbin:/bin" },
  });
}
