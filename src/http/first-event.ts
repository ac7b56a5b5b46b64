// Waits for one of several events, such as a stream's `drain` or `close`, without leaving the other listeners behind.
import type { EventEmitter } from "node:events";

export function firstEvent(emitter: EventEmitter, names: readonly string[]): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      for (const name of names) emitter.off(name, finish);
      resolve();
    };
    for (const name of names) emitter.on(name, finish);
  });
}
