// Runs a private containerd, for tests and for hosts without one. Its root, state and socket are in one directory.
// Containers outlive the daemon, so remove them before stopping it.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdir, open, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { DAEMON_POLL_MS, DAEMON_START_TIMEOUT_MS, DAEMON_STOP_TIMEOUT_MS } from "../limits.ts";
import { isAlive, type ProcessIdentity, readStat } from "../proc.ts";
import { findProgram } from "../programs.ts";
import { connect, unavailable } from "./client/connection.ts";
import { getVersion } from "./client/methods.ts";

/** Identifies the daemon by PID and start time. */
const PID_FILE = "containerd.pid.json";

export interface ContainerdDaemon {
  /** Absolute path of its socket. */
  readonly address: string;
  readonly pid: number;
  /** Stops the daemon but not its containers. */
  stop(): Promise<void>;
  /** Sends SIGKILL, which simulates a crash. */
  kill(): Promise<void>;
}

export interface DaemonOptions {
  /** Absolute path, short enough for a Unix socket inside it (about 90 characters). */
  readonly directory: string;
  readonly logger: Logger;
  readonly clock: Clock;
}

/**
 * Resolves when containerd responds. Reuses a daemon that is already running in the directory. Rejects with a
 * RuntimeFailure "unavailable"; the daemon logs to `containerd.log` in the directory.
 */
export async function startContainerd({
  directory,
  logger,
  clock,
}: DaemonOptions): Promise<ContainerdDaemon> {
  const dir = resolve(directory);
  const address = join(dir, "containerd.sock");
  const running = (await findRunning(dir)) ?? (await launchDaemon(dir, address));
  try {
    await waitUntilReady(running, address, clock);
  } catch (error) {
    await stopDaemon(running, "SIGKILL", clock);
    throw error;
  }
  logger.info("runtime.containerd-started", { address, pid: running.pid });
  return {
    address,
    pid: running.pid,
    stop: () => stopDaemon(running, "SIGTERM", clock),
    kill: () => stopDaemon(running, "SIGKILL", clock),
  };
}

async function launchDaemon(dir: string, address: string): Promise<ProcessIdentity> {
  const program = await findProgram("containerd", process.env.PATH, "/", undefined);
  if (program === undefined) {
    throw new RuntimeFailure(
      "unavailable",
      "containerd is not installed: apt-get install --no-remove containerd",
    );
  }
  await mkdir(dir, { recursive: true, mode: 0o711 });
  await writeFile(join(dir, "containerd.toml"), configuration(dir, address));
  const child = await spawnDaemon(program, dir);
  const stat = await readStat(child.pid ?? 0);
  if (stat === undefined)
    throw unavailable(address, "it exited during startup, see containerd.log next to the socket");
  const identity = { pid: stat.pid, startTicks: stat.startTicks };
  await writeFile(join(dir, PID_FILE), JSON.stringify(identity));
  return identity;
}

async function findRunning(dir: string): Promise<ProcessIdentity | undefined> {
  const text = await readFile(join(dir, PID_FILE), "utf8").catch(() => undefined);
  if (text === undefined) return undefined;
  const identity = JSON.parse(text) as ProcessIdentity;
  return (await isAlive(identity)) ? identity : undefined;
}

function configuration(dir: string, address: string): string {
  const text = (value: string) => JSON.stringify(value);
  return [
    "version = 2",
    `root = ${text(join(dir, "root"))}`,
    `state = ${text(join(dir, "state"))}`,
    // The opt plugin would create /opt/containerd on the host.
    'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
    "[grpc]",
    `  address = ${text(address)}`,
    "",
  ].join("\n");
}

async function spawnDaemon(program: string, dir: string): Promise<ChildProcess> {
  await using log = await open(join(dir, "containerd.log"), "a");
  const child = spawn(program, ["--config", join(dir, "containerd.toml")], {
    detached: true,
    stdio: ["ignore", log.fd, log.fd],
  });
  // The caller detects a spawn failure by the missing PID.
  child.on("error", () => undefined);
  child.unref();
  return child;
}

async function waitUntilReady(daemon: ProcessIdentity, address: string, clock: Clock): Promise<void> {
  const connection = connect(address, "default");
  let waiting = true;
  const died = async () => {
    while (waiting && (await isAlive(daemon))) await delay(clock, DAEMON_POLL_MS);
    if (waiting)
      throw unavailable(address, "it exited during startup, see containerd.log next to the socket");
  };
  try {
    const response = connection.call(getVersion, {}, { timeoutMs: DAEMON_START_TIMEOUT_MS });
    await Promise.race([response, died()]);
  } finally {
    waiting = false;
    connection.close();
  }
}

async function stopDaemon(daemon: ProcessIdentity, signal: NodeJS.Signals, clock: Clock): Promise<void> {
  const rounds = DAEMON_STOP_TIMEOUT_MS / DAEMON_POLL_MS;
  for (let round = 0; await isAlive(daemon); round++) {
    if (round === 0) process.kill(daemon.pid, signal);
    if (round === rounds) process.kill(daemon.pid, "SIGKILL");
    await delay(clock, DAEMON_POLL_MS);
  }
}
