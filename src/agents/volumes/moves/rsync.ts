// Runs rsync on both ends of a connection between two agents.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { splice } from "../../../http/tcp-proxy.ts";
import { LOCAL_ATTRIBUTES } from "./listing.ts";

const MODULE = "volume";
/** rsync's exit codes if some files were not copied, and if that is because they vanished. */
const PARTIAL = 23;
const VANISHED = 24;
const OUTPUT_CHARACTERS_MAX = 600;
/** The agent's own environment may have RSYNC_* variables, and the messages must not be translated. */
const environment = () => ({ PATH: process.env.PATH, LC_ALL: "C" });

const OPTIONS = [
  ...["--archive", "--hard-links", "--acls", "--numeric-ids", "--delete", "--force"],
  // Given once, the option skips the attributes `user.rsync.%*`.
  ...["--xattrs", "--xattrs"],
  // Any such filter replaces rsync's own: `system.*` has the ACLs, and only root can set more than `user.*`.
  ...["system.*", ...LOCAL_ATTRIBUTES].map((name) => `--filter=-x ${name}`),
  ...(process.getuid?.() === 0 ? [] : ["--filter=-x! user.*"]),
  // Times are compared to the nanosecond, and only the blocks that differ are sent and written.
  ...["--modify-window=-1", "--inplace", "--block-size=32768"],
  // The remote shell is the connection on descriptor 3. rsync waits for it to exit, as it does when the source closes.
  ...["--blocking-io", "--rsh=sh -c 'exec 4<&0; cat <&4 >&3 & exec cat <&3 4<&-' --"],
];

const EXCLUDES_ON_STDIN = ["--from0", "--exclude-from=-"];

/** A backslash is an escape only in a pattern that has a wildcard. */
function patternFor(path: string): string {
  return `/${/[*?[]/.test(path) ? path.replaceAll(/[*?[\\]/g, "\\$&") : path}\0`;
}

/** As root, the daemon confines itself to the volume, so that a task cannot swap a directory for a link out of it. */
export function daemonConfig(): string {
  const asRoot = process.getuid?.() === 0 ? ["use chroot = yes", "uid = 0", "gid = 0"] : ["use chroot = no"];
  const settings = ["read only = yes", "numeric ids = yes", "munge symlinks = no", ...asRoot];
  const quiet = ["reverse lookup = no", "forward lookup = no", "log file = /dev/null"];
  return [...quiet, `[${MODULE}]`, "path = %TEPUI_VOLUME%", ...settings, ""].join("\n");
}

/** Serves one client. It listens on no port. */
export function serveRsync(socket: Duplex, config: string, dir: string): void {
  const env = { ...environment(), TEPUI_VOLUME: dir };
  const daemon = spawn("rsync", ["--server", "--daemon", `--config=${config}`, "."], {
    stdio: ["pipe", "pipe", "ignore"],
    env,
  });
  for (const each of [daemon, daemon.stdin]) each.on("error", () => socket.destroy());
  socket.pipe(daemon.stdin);
  daemon.stdout.pipe(socket);
  socket.once("close", () => {
    daemon.stdout.destroy();
    daemon.kill();
  });
}

export interface RsyncRun {
  readonly options: readonly string[];
  /** Relative paths, with one character for each byte. */
  readonly skipped: readonly string[];
  readonly toleratesChanges: boolean;
  readonly onOutput: (text: string) => void;
}

/** Pulls the volume into `dir`. Settles only when all of rsync's processes have exited, which closing the socket causes. */
export async function runRsync(socket: Duplex, dir: string, run: RsyncRun): Promise<void> {
  const rsync = spawn(
    "rsync",
    [...OPTIONS, ...EXCLUDES_ON_STDIN, ...run.options, `source::${MODULE}/`, `${dir}/`],
    {
      stdio: ["pipe", "pipe", "pipe", "pipe"],
      env: environment(),
    },
  );
  rsync.stdin?.on("error", () => undefined).end(run.skipped.map(patternFor).join(""), "latin1");
  const connection = rsync.stdio[3] as Duplex;
  let errors = "";
  rsync.stdout?.setEncoding("utf8").on("data", run.onOutput);
  rsync.stderr?.setEncoding("utf8").on("data", (text: string) => {
    errors = (errors + text).slice(0, OUTPUT_CHARACTERS_MAX);
  });
  rsync.once("exit", () => connection.destroy());
  splice(connection, socket);
  const [code] = await once(rsync, "close").finally(() => socket.destroy());
  const isFromChange = code === VANISHED || (code === PARTIAL && !/\[(receiver|generator)\]/.test(errors));
  if (code !== 0 && !(run.toleratesChanges && isFromChange))
    throw new Error(errors.trim().replaceAll("\n", "; ") || `rsync exited with ${code}`);
}
