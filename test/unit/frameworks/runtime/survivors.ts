// Builds the input that a core gets after a restore.
import type { Offer, TaskInfo } from "../../../../src/contract/types.ts";
import { counterBaseOf, type Restore, type Survivor } from "../../../../src/frameworks/runtime/survivors.ts";

export const RESTORE: Restore = {
  counterBase: counterBaseOf(1_798_000_000_123_456),
  backupAt: 1_000,
  at: 2_000,
  isNew: true,
};

export function agentOf(id: string, resources: Offer["resources"] = []): Offer {
  return {
    id: { value: id },
    framework_id: { value: "f" },
    agent_id: { value: id },
    hostname: id,
    resources,
  };
}

export function survivorOf(info: TaskInfo, fields: Partial<Survivor> = {}): Survivor {
  return { info, role: "*", launchedAt: 1, agent: agentOf(info.agent_id.value), ...fields };
}

export function replaceAll<Key, Value>(store: Map<Key, Value>, backup: ReadonlyMap<Key, Value>): void {
  store.clear();
  for (const [key, value] of backup) store.set(key, value);
}
