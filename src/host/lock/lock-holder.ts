// The lock file's record of the process that holds a directory, and a liveness check for it. Used when flock is
// unavailable.
import { closeSync, openSync } from "node:fs";
import { readFile, readlink, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { hasCode } from "../../kernel/errors.ts";
import { isObject } from "../../kernel/is-object.ts";
import { parseJson } from "../../kernel/text/json.ts";

export interface LockHolder {
  readonly pid: number;
  readonly host: string;
  /** The process start time in clock ticks since boot. Null if /proc is unavailable. */
  readonly startTicks: string | null;
  readonly bootId: string | null;
  /** Process ids are only comparable within one PID namespace. */
  readonly pidNamespace?: string | null;
  /** The name of a socket in the directory on which the holder listens. */
  readonly socket?: string | null;
  readonly since: string;
}

export async function currentProcessHolder(socket: string | null): Promise<LockHolder> {
  return {
    pid: process.pid,
    host: hostname(),
    startTicks: await startTicks(process.pid),
    bootId: await bootId(),
    pidNamespace: await pidNamespace(),
    socket,
    since: new Date().toISOString(),
  };
}

/** Returns null if the file is missing or invalid. */
export async function readHolder(path: string): Promise<LockHolder | null> {
  const value = parseJson(await readFile(path, "utf8").catch(() => ""));
  return isObject(value) && "pid" in value && "host" in value ? (value as unknown as LockHolder) : null;
}

/** Also true if the holder cannot be checked: it is on another machine, or in another container without a socket. */
export async function isHolderAlive(dir: string, holder: LockHolder): Promise<boolean> {
  const own = await bootId();
  const isThisKernel = own === null ? holder.host === hostname() : holder.bootId === own;
  // Either this machine before a reboot, or another machine.
  if (!isThisKernel) return holder.host !== hostname();
  if ((holder.pidNamespace ?? null) !== (await pidNamespace()))
    return holder.socket == null || (await isListening(dir, holder.socket));
  try {
    process.kill(holder.pid, 0);
  } catch (error) {
    return hasCode(error, "EPERM");
  }
  return holder.startTicks === (await startTicks(holder.pid));
}

/** A listening socket that shows processes in any container on this kernel that the holder is alive. */
export interface LivenessSocket {
  /** Null if the file system does not support sockets. */
  readonly name: string | null;
  close(): Promise<void>;
}

export function openLivenessSocket(dir: string, name: string): Promise<LivenessSocket> {
  const address = addressOf(dir, name);
  const server = createServer((socket) => socket.destroy());
  const close = async (): Promise<void> => {
    server.close();
    await rm(join(dir, name), { force: true });
    address.release();
  };
  return new Promise((resolve) => {
    server.once("error", () => {
      address.release();
      resolve({ name: null, close: async () => undefined });
    });
    server.listen(address.path, () => resolve({ name, close }));
    // The socket must not keep the process alive.
    server.unref();
  });
}

function isListening(dir: string, name: string): Promise<boolean> {
  const address = addressOf(dir, name);
  return new Promise((resolve) => {
    const socket = connect(address.path);
    const done = (isConnected: boolean): void => {
      socket.destroy();
      address.release();
      resolve(isConnected);
    };
    socket.once("connect", () => done(true));
    socket.once("error", (error: NodeJS.ErrnoException) =>
      done(error.code !== "ECONNREFUSED" && error.code !== "ENOENT"),
    );
  });
}

/** Socket paths are limited to about 100 bytes, so the directory is addressed through a file descriptor. */
export function addressOf(dir: string, name: string): { readonly path: string; release(): void } {
  if (process.platform !== "linux") return { path: join(dir, name), release: () => undefined };
  const descriptor = openSync(dir, "r");
  return { path: `/proc/self/fd/${descriptor}/${name}`, release: () => closeSync(descriptor) };
}

async function bootId(): Promise<string | null> {
  return readFile("/proc/sys/kernel/random/boot_id", "utf8").then(
    (text) => text.trim(),
    () => null,
  );
}

async function pidNamespace(): Promise<string | null> {
  return readlink("/proc/self/ns/pid").catch(() => null);
}

/** Field 22 of /proc/PID/stat. The parenthesized command name before it may contain any character. */
async function startTicks(pid: number): Promise<string | null> {
  return readFile(`/proc/${pid}/stat`, "utf8").then(
    (text) => text.slice(text.lastIndexOf(")") + 2).split(" ")[19] ?? null,
    () => null,
  );
}
