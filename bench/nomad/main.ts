// Compares Tepui with Nomad. Installs both, and runs compare.ts in network, mount and PID namespaces of its own: the
// network has only loopback, and the kernel ends every process when compare.ts exits.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ensureNomad, ensurePrograms } from "../../test/support/programs.ts";
import { installPackage, PACKAGE_OPTION } from "../startup/package.ts";
import { parseOptions, selectParts } from "../suite/benchmark.ts";
import type { Comparison } from "./compare.ts";
import { NOBODY } from "./side.ts";

const UNSHARE = ["--net", "--mount", "--pid", "--kill-child", "--mount-proc"];
/** An empty /run hides the sockets of the host's Docker, containerd and systemd. */
const INIT = 'ip link set lo up && mount -t tmpfs tmpfs /run && "$@"';

const options = parseOptions("Compares three masters with three Nomad servers. Needs root.", {
  only: ["", "the parts to run: idle, tasks"],
  settleSeconds: [35, "time between the election and the idle measurement"],
  idleSeconds: [10, "duration of the idle measurement"],
  tasks: [300, "tasks to start; Nomad needs about 30 MB of memory for each"],
  package: PACKAGE_OPTION,
});
const parts = [...selectParts(options.only, ["idle", "tasks"])];
if (process.getuid?.() !== 0) throw new Error("this benchmark needs root to create namespaces");
await ensurePrograms(["ip", "mount"]);
const installedNomad = await ensureNomad();

const directory = mkdtempSync(join(tmpdir(), "tepui-bench-nomad-"));
process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interrupted.abort());
chownSync(directory, NOBODY, NOBODY);
// Copies are readable by any user, and share no pages with other processes on the machine.
const nomad = join(directory, "nomad");
cpSync(installedNomad, nomad, { dereference: true });
const tepui = installPackage(join(directory, "package"), options.package);

const comparison: Comparison = { ...options, parts, directory, nomad, tepui };
const script = [process.execPath, ...process.execArgv, join(import.meta.dirname, "compare.ts")];
const child = spawn("unshare", [...UNSHARE, "sh", "-c", INIT, "sh", ...script, JSON.stringify(comparison)], {
  stdio: "inherit",
  signal: interrupted.signal,
  killSignal: "SIGKILL",
});
const [code] = await once(child, "exit");
process.exitCode = code ?? 1;
