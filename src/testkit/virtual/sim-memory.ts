// The OOM killer of a simulated machine. It enforces the limits that the real agent has computed for the cgroups.
import { policyOf } from "../../agents/policy/launch-policy.ts";
import { groupOf } from "../../agents/policy/namespace-groups.ts";
import { groupLimitBytes, requestBytesOf } from "../../agents/runtime.ts";
import type { AgentState } from "../../agents/views/agent-state.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { OomKill, SimContainer } from "./sim-runtime.ts";

const MEGABYTE = 1_024 * 1_024;

/** One level of the cgroup hierarchy. */
interface Level {
  readonly outOfMemory: OomKill["outOfMemory"];
  cgroupOf(container: SimContainer): string | undefined;
  /** 0 or undefined if there is no limit. */
  limitBytes(cgroup: string): number | undefined;
}

/** In each cgroup that exceeds its limit, it kills revocable containers, then those above their request, each by size. */
export function oomKills(
  running: readonly SimContainer[],
  state: AgentState,
  machineMb: number,
): readonly OomKill[] {
  const sizes = running.map((container) => ({
    container,
    bytes: (container.behavior.usage?.().mem ?? 0) * MEGABYTE,
  }));
  const alive = new Set(sizes.sort((a, b) => rankOf(a) - rankOf(b) || a.bytes - b.bytes));
  const kills: OomKill[] = [];
  for (const { cgroupOf, limitBytes, outOfMemory } of levelsOf(state, machineMb))
    for (const [cgroup, members] of Map.groupBy(alive, ({ container }) => cgroupOf(container))) {
      let freeBytes = (cgroup && limitBytes(cgroup)) || Number.POSITIVE_INFINITY;
      for (const member of members) {
        freeBytes -= member.bytes;
        if (freeBytes >= 0) continue;
        alive.delete(member);
        kills.push({ container: member.container, outOfMemory });
      }
    }
  return kills;
}

function rankOf({ container, bytes }: { readonly container: SimContainer; readonly bytes: number }): number {
  const { limits } = container.spec;
  return limits.revocable ? 2 : Number(bytes > requestBytesOf(limits));
}

/** Containers, pods, namespaces and the machine. */
function levelsOf(state: AgentState, machineMb: number): readonly Level[] {
  const limitBytes = (id: string) => {
    const record = state.containers.get(id as ContainerId);
    return (record?.limits ?? record?.spec.limits)?.memoryBytes;
  };
  const namespaceOf = ({ id }: SimContainer) => {
    const record = state.containers.get(id);
    return record && policyOf(state, record)?.name;
  };
  return [
    { outOfMemory: true, cgroupOf: ({ id }) => id, limitBytes },
    { outOfMemory: true, cgroupOf: ({ spec }) => spec.group, limitBytes },
    {
      outOfMemory: "namespace",
      cgroupOf: namespaceOf,
      limitBytes: (name) => groupLimitBytes(groupOf(state, name)),
    },
    { outOfMemory: "machine", cgroupOf: ({ machine }) => machine, limitBytes: () => machineMb * MEGABYTE },
  ];
}
