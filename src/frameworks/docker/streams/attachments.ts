// Tracks the output that attached clients have yet to receive from containers that have exited. It comes from the agent,
// and can arrive after the exit, which comes from the master. Compose stops reading at the `die` event.
import { deferred } from "../../../kernel/deferred.ts";
import type { Attachments, Engine } from "../engine.ts";
import { DOCKER_OUTPUT_DRAIN_MS } from "./limits.ts";

export function trackAttachments(engine: Pick<Engine, "clock" | "containers">): Attachments {
  const draining = new Map<string, Promise<unknown>>();
  function drainUntil(id: string, ended: Promise<void>): void {
    const all = Promise.all([draining.get(id), ended]).then(() => {
      if (draining.get(id) === all) draining.delete(id);
    });
    draining.set(id, all);
  }
  return {
    add(id) {
      const ended = deferred();
      const unwatch = engine.containers.watch((before, after) => {
        if (after?.id !== id || after.finishedAt === before?.finishedAt) return;
        unwatch();
        const timer = engine.clock.after(DOCKER_OUTPUT_DRAIN_MS, () => ended.resolve());
        drainUntil(
          id,
          ended.promise.then(() => timer.cancel()),
        );
      });
      return () => {
        unwatch();
        ended.resolve();
      };
    },
    draining: (id) => draining.get(id),
  };
}
