// Checks persistent volumes: a volume retains its data while it exists, a later volume with the same id does not
// inherit the data, and after convergence each agent has exactly the volumes in the log.

import type { ClusterState } from "../../src/state/model.ts";
import type { AgentMachine } from "../../src/testkit/machines/agent-machine.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("volumes");

export class VolumeData {
  /** The data of every volume seen ready, by machine, agent id, path and creation. */
  readonly #seen = new Map<string, number>();
  /** The volume in which each piece of data was seen, by machine and data. */
  readonly #owners = new Map<string, string>();

  observe(agents: readonly AgentMachine[]): void {
    for (const machine of agents) this.#observeAgent(machine);
  }

  #observeAgent({ name, agent, volumes }: AgentMachine): void {
    const status = agent?.status();
    for (const { path, phase, since } of status?.volumes ?? []) {
      if (phase !== "ready") continue;
      const data = volumes.dirs.get(path) ?? -1;
      const key = `${name} ${status?.agentId} ${path} ${since}`;
      const before = this.#seen.get(key) ?? data;
      const owner = this.#owners.get(`${name} ${data}`) ?? key;
      const isIntact = data !== -1 && before === data && owner === key;
      check(isIntact, "a volume lost its data or has another volume's data", () => ({
        key,
        before,
        data,
        owner,
      }));
      this.#seen.set(key, data);
      this.#owners.set(`${name} ${data}`, key);
    }
  }
}

/** Describes how the machine's volumes differ from those in the log. Returns null if they match. */
export function whyVolumesDiffer({ name, agent, volumes }: AgentMachine, state: ClusterState): string | null {
  const status = agent?.status();
  const records = status?.volumes ?? [];
  const busy = records.find(({ phase }) => phase === "making" || phase === "removing");
  if (busy !== undefined) return `agent ${name} is ${busy.phase} ${busy.path}`;
  const known = [...state.agents.values()].find(({ id }) => id === status?.agentId)?.volumes ?? [];
  const ready = namesOf(records.filter(({ phase }) => phase === "ready"));
  if (ready !== namesOf(known)) return `agent ${name} has volumes ${ready}, not ${namesOf(known)}`;
  const paths = records.map(({ path }) => path).sort();
  const dirs = [...volumes.dirs.keys()].sort();
  return paths.join() === dirs.join() ? null : `agent ${name} has directories ${dirs}, not ${paths}`;
}

function namesOf(volumes: readonly { role: string; id: string; since: number }[]): string {
  const names = volumes.map(({ role, id, since }) => `${role} ${id} ${since}`);
  return names.sort().join(", ");
}
