// Delivers Docker's events to listeners and retains the latest ones in memory.
import type { Clock } from "../../../kernel/ports.ts";
import type { Events } from "../engine.ts";
import type { RecordedEvent } from "../model.ts";
import { EVENTS_RETAINED_MAX } from "./limits.ts";

export function createEventLog(clock: Pick<Clock, "wallMs">): Events {
  const retained = new Map<string, RecordedEvent[]>();
  const listeners = new Set<(event: RecordedEvent) => void>();
  return {
    emit(event) {
      const recorded = { ...event, time: clock.wallMs() };
      const events = retained.getOrInsert(event.namespace, []);
      if (events.push(recorded) > EVENTS_RETAINED_MAX) events.shift();
      for (const listener of listeners) listener(recorded);
    },
    listen(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    forget: (namespace) => void retained.delete(namespace),
    recent: (namespace) => retained.get(namespace) ?? [],
  };
}
