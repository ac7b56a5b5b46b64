// Finds, starts and stops the proxy of a docker context.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, open, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { launcherCommand } from "../../../../host/launcher.ts";
import { buildVersion } from "../../../../host/version.ts";
import { requestDirectly } from "../../../../http/client.ts";
import { hasCode } from "../../../../kernel/errors.ts";
import { PROXY_CONNECT_TIMEOUT_MS, PROXY_START_TIMEOUT_MS, SOCKET_PATH_BYTES_MAX } from "./limits.ts";
import type { PathStatus } from "./tracker.ts";

/** GET returns a ProxyStatus. POST first reads the certificates again, and has all paths compared again. */
export const CONTROL_PATH = "/tepui/proxy";
/** A proxy with another one is replaced, also within one version of the package. */
export const PROXY_PROTOCOL = 3;
const POLL_MS = 50;

export interface ProxyStatus {
  readonly version: string;
  readonly protocol?: number;
  readonly pid: number;
  readonly server: string;
  readonly paths: readonly PathStatus[];
}

export interface ProxyPaths {
  /** Not in the context's own directory, where older CLIs would find them and start TLS on the socket. */
  readonly certificates: string;
  readonly containers: string;
  readonly reports: string;
  /** Identifies this machine. All contexts share the file, and it outlasts them. */
  readonly machine: string;
  readonly log: string;
  readonly socket: string;
}

export function proxyDirectory(config: string, name: string): string {
  return join(config, "tepui", name);
}

export function proxyPaths(config: string, name: string): ProxyPaths {
  const directory = proxyDirectory(config, name);
  return {
    certificates: directory,
    containers: join(directory, "containers.json"),
    reports: join(directory, "reports.json"),
    machine: join(dirname(directory), ".machine-id"),
    log: join(directory, "proxy.log"),
    socket: join(directory, "docker.sock"),
  };
}

/** Returns why the proxy cannot run, or undefined. */
export function proxyObstacle({ socket }: ProxyPaths): string | undefined {
  if (Buffer.byteLength(socket) <= SOCKET_PATH_BYTES_MAX) return undefined;
  return `${socket} is too long for a socket: choose a shorter --name or DOCKER_CONFIG`;
}

/** @returns undefined if the proxy is not running */
export async function askProxy({ socket }: ProxyPaths, method = "GET"): Promise<ProxyStatus | undefined> {
  const signal = AbortSignal.timeout(PROXY_CONNECT_TIMEOUT_MS);
  const options = { socketPath: socket, path: CONTROL_PATH, method, agent: false, signal };
  try {
    const response = await requestDirectly(options);
    const body = (await json(response)) as ProxyStatus & { readonly message?: string };
    if (response.statusCode !== 200) throw new Error(body.message);
    return body;
  } catch (error) {
    if (hasCode(error, "ENOENT", "ECONNREFUSED", "ECONNRESET", "EPIPE", "ABORT_ERR")) return undefined;
    throw error;
  }
}

/** A proxy of this release goes on with the current certificates, so attached clients stay connected. */
export async function ensureProxy(config: string, name: string): Promise<ProxyStatus> {
  const paths = proxyPaths(config, name);
  const running = await askProxy(paths, "POST");
  if (running?.version === buildVersion() && running.protocol === PROXY_PROTOCOL) return running;
  await stopProxy(paths);
  await prepareDirectory(paths);
  const log = await open(paths.log, "w", 0o600);
  const [program = "", ...prefix] = launcherCommand();
  // The proxy needs none of the user's tokens or settings.
  const { PATH, HOME, TZ, NODE_COMPILE_CACHE } = process.env;
  const child = spawn(program, [...prefix, "docker", "proxy", "--foreground", "--name", name], {
    cwd: "/",
    env: { PATH, HOME, TZ, NODE_COMPILE_CACHE, DOCKER_CONFIG: config },
    stdio: ["ignore", log.fd, log.fd],
    detached: true,
  });
  await once(child, "spawn").finally(() => log.close());
  child.unref();
  for (
    const deadline = performance.now() + PROXY_START_TIMEOUT_MS;
    performance.now() < deadline;
    await sleep(POLL_MS)
  ) {
    const hasExited = child.exitCode !== null || child.signalCode !== null;
    const status = await askProxy(paths);
    if (status !== undefined) return status;
    if (hasExited) break;
  }
  const reason = (await readFile(paths.log, "utf8")).trim() || "it does not respond";
  throw new Error(`the proxy did not start: ${reason}. To connect without it: tepui docker context --direct`);
}

export async function prepareDirectory({ socket }: ProxyPaths): Promise<void> {
  await mkdir(dirname(socket), { recursive: true, mode: 0o700 });
  await chmod(dirname(socket), 0o700);
}

/** The proxy exits when its socket is gone. That also ends one that hangs for now, without trusting a stored process id. */
export function stopProxy({ socket }: ProxyPaths): Promise<void> {
  return rm(socket, { force: true });
}
