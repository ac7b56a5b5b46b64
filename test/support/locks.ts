// Locks between test processes. A lock is an abstract socket, which the kernel releases when its process exits.
import { createHash } from "node:crypto";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const POLL_MS = 200;

type Unlock = () => void;

/** @returns undefined if the lock is taken */
function tryLock(name: string): Promise<Unlock | undefined> {
  const address = `\0tepui-tests-${createHash("sha256").update(name).digest("hex")}`;
  return new Promise((resolve, reject) => {
    const server = createServer().unref();
    server.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(undefined) : reject(error),
    );
    server.listen(address, () => resolve(() => server.close()));
  });
}

/** Waits until one of the locks is free, and takes it. */
export async function lockAny(names: readonly string[]): Promise<Unlock> {
  for (;;) {
    for (const name of names) {
      const unlock = await tryLock(name);
      if (unlock !== undefined) return unlock;
    }
    await sleep(POLL_MS);
  }
}

export async function withLock<Value>(name: string, work: () => Promise<Value>): Promise<Value> {
  const unlock = await lockAny([name]);
  return await work().finally(unlock);
}
