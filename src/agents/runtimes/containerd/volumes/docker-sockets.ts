// The Docker sockets of containers. A listening socket dies with the agent's process, and the container's bind mount would
// keep the dead one. So the container mounts a shared mount point as a slave, and the next agent mounts a new socket over it.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { chmod, mkdir, open, rename, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { SocketListener } from "../../socket-listener.ts";
import { runMount } from "./pins.ts";

export class DockerSockets {
  readonly #directory: string;
  readonly #listeners = new Map<string, SocketListener>();

  /** @param directory the runtime's state directory */
  constructor(directory: string) {
    this.#directory = directory;
  }

  get(id: string): SocketListener | undefined {
    return this.#listeners.get(id);
  }

  /** Idempotent. @returns the path to mount */
  async create(id: string): Promise<string> {
    const { dir, point, first } = this.#pathsOf(id);
    if (this.#listeners.has(id)) return point;
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await writeFile(point, "");
    await this.#listen(id, first);
    await runMount("mount", ["--bind", first, point]);
    // A peer group of its own, so that later mounts do not also cover `first`.
    await runMount("mount", ["--make-private", point]);
    await runMount("mount", ["--make-shared", point]);
    return point;
  }

  /** Listens again for a running container, if it has a socket. */
  async resume(id: string): Promise<void> {
    const { point, first, later } = this.#pathsOf(id);
    const original = await stat(first).catch(() => undefined);
    if (original === undefined || this.#listeners.has(id)) return;
    if ((await stat(point)).ino !== original.ino) await runMount("umount", ["--lazy", point]);
    await this.#listen(id, later);
    await runMount("mount", ["--bind", later, point]);
  }

  /** Idempotent. */
  async remove(id: string): Promise<void> {
    const { dir, point } = this.#pathsOf(id);
    this.#listeners.get(id)?.close();
    this.#listeners.delete(id);
    while ((await stat(point).catch(() => undefined))?.isSocket() === true)
      await runMount("umount", ["--lazy", point]);
    await rm(dir, { recursive: true, force: true });
  }

  close(): void {
    for (const listener of this.#listeners.values()) listener.close();
    this.#listeners.clear();
  }

  #pathsOf(id: string) {
    const dir = join(this.#directory, `${id}.socket`);
    return { dir, point: join(dir, "mount"), first: join(dir, "first"), later: join(dir, "later") };
  }

  /**
   * Binds through the directory's descriptor, because a socket's path has at most 107 bytes. Closing a server unlinks that
   * path, and nothing can be mounted over an unlinked file, so the socket is renamed.
   */
  async #listen(id: string, path: string): Promise<void> {
    await using directory = await open(this.#pathsOf(id).dir, "r");
    const server = createServer({ allowHalfOpen: true });
    const temporary = `/proc/self/fd/${directory.fd}/${randomUUID()}`;
    await once(server.listen(temporary), "listening");
    this.#listeners.set(id, new SocketListener(server, id));
    // Only the agent can enter the directory, and the container may run as any user.
    await chmod(temporary, 0o666);
    await rename(temporary, path);
  }
}
