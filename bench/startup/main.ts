// Measures the CPU time that commands and daemons need to start.
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { assertDefined } from "../../src/kernel/assert.ts";
import { freePort } from "../pipeline/cluster.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, cost, reference } from "../suite/table.ts";
import { installPackage, PACKAGE_OPTION } from "./package.ts";
import { cpuMs } from "./usage.ts";

const POLL_MS = 20;
const TIMEOUT_MS = 30_000;
const COMMANDS = [["--version"], ["--help"], ["ps"], ["service", "list"]];

const options = parseOptions("Measures the CPU time that the package's commands and daemons need to start.", {
  runs: [3, "runs of each command, of which the first fills the compile cache and the fastest counts"],
  package: PACKAGE_OPTION,
});
const directory = mkdtempSync(join(tmpdir(), "tepui-bench-startup-"));
const daemons = new Set<ChildProcess>();
process.on("exit", () => {
  for (const daemon of daemons) daemon.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

const tepui = installPackage(join(directory, "package"), options.package);
const port = await freePort();
const address = (offset: number) => `127.0.0.1:${port + offset}`;
const env = { PATH: process.env.PATH, HOME: directory, TEPUI_MASTER: address(0) };

/** Leaves the last run's daemon running, because the later commands need it. */
async function measureDaemon(args: readonly string[], url: string): Promise<readonly Cell[]> {
  const times: number[] = [];
  for (let run = 1; run <= options.runs; run++) {
    const daemon = spawn(tepui, args, { env, cwd: directory, stdio: "ignore" });
    daemons.add(daemon);
    await waitForResponse(url);
    times.push(cpuMs(assertDefined(daemon.pid, "the daemon is running")));
    if (run < options.runs) await stop(daemon);
  }
  return [`\`tepui ${args[0]}\`, until its API responds`, cost(Math.min(...times), "ms")];
}

async function waitForResponse(url: string): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while ((await fetch(url).catch(() => null)) === null) {
    if (performance.now() > deadline) throw new Error(`no response from ${url}`);
    await sleep(POLL_MS);
  }
}

async function stop(daemon: ChildProcess): Promise<void> {
  daemon.kill();
  await once(daemon, "exit");
  daemons.delete(daemon);
}

/** Bash's `time` includes the launcher's child processes. */
function commandMs(command: readonly string[]): number {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" >/dev/null';
  const times = Array.from({ length: options.runs }, () => {
    const { status, stderr } = spawnSync("bash", ["-c", script, "bash", ...command], {
      env,
      encoding: "utf8",
    });
    const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr) ?? [];
    if (status !== 0) throw new Error(`${command.join(" ")} failed: ${stderr}`);
    return 1_000 * (Number(user) + Number(system));
  });
  return Math.min(...times);
}

const listen = (offset: number) => ["--listen", "127.0.0.1", "--port", String(port + offset)];
const daemonRows = [
  await measureDaemon(
    ["master", "--member", `m1=${address(2)},${address(0)}`, "--data-dir", "master"],
    `http://${address(0)}/health`,
  ),
  await measureDaemon(["agent", ...listen(1), "--work-dir", "agent"], `http://${address(1)}/health`),
  await measureDaemon(["services", ...listen(3)], `http://${address(3)}/ping`),
];
Object.assign(env, { TEPUI_SERVICES: address(3) });
report({
  id: "startup",
  columns: ["Command", "CPU time"],
  rows: [
    ["`node -e 0`, for comparison", reference(commandMs([process.execPath, "-e", "0"]), "ms")],
    ...COMMANDS.map((args) => [`\`tepui ${args.join(" ")}\``, cost(commandMs([tepui, ...args]), "ms")]),
    ...daemonRows,
  ],
});
for (const daemon of [...daemons].reverse()) await stop(daemon);
