// Checks moving volumes. Every running container keeps writing to its named volumes. It must find all earlier writes
// there, no container on another machine may have the volume, and some machine must always hold the latest data.
import type { ClusterState } from "../../src/state/model.ts";
import type { AgentMachine } from "../../src/testkit/machines/agent-machine.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("volume-moves");

const DATA_PATH = /^\/var\/lib\/tepui\/(.*)\/data$/;

export class VolumeWrites {
  /** The number of writes, by volume. */
  readonly written = new Map<string, number>();

  /** @param restored volumes that may return to an earlier write */
  write(agents: readonly AgentMachine[], restored: readonly string[] = []): void {
    const writers = new Map<string, string>();
    for (const { name: machine, runtime, volumes } of agents) {
      for (const { source, named } of runtime.running().flatMap(({ spec }) => spec.volumes ?? [])) {
        if (named === undefined) continue;
        const [{ name }, path] = [named, DATA_PATH.exec(source)?.[1] ?? ""];
        if (restored.includes(name)) {
          volumes.contents.set(path, (volumes.contents.get(path) ?? 0) + 1);
          continue;
        }
        const [expected, found] = [this.written.get(name) ?? 0, volumes.contents.get(path) ?? 0];
        const details = () => ({ name, machine, other: writers.get(name), expected, found });
        check((writers.get(name) ?? machine) === machine, "two copies of a volume are writable", details);
        check(found === expected && volumes.dirs.has(path), "a task's volume lacks earlier writes", details);
        writers.set(name, machine);
        this.written.set(name, expected + 1);
        volumes.contents.set(path, expected + 1);
      }
    }
    for (const [name, count] of this.written) {
      const isKept = agents.some(({ volumes }) =>
        [...volumes.contents].some(([path, found]) => found === count && path.includes(`/${name}-`)),
      );
      check(isKept, "no machine has the latest data of a volume", () => ({ name, count }));
    }
  }
}

/** Returns null if no volume is moving, and each has one copy. */
export function whyMovesRemain(agents: readonly AgentMachine[], state: ClusterState): string | null {
  const moving = [...state.namedVolumes.values()].find(({ move }) => move !== undefined);
  if (moving !== undefined) return `volume ${moving.name} is in the phase ${moving.move?.phase}`;
  const copies = agents.flatMap(({ volumes }) => [...volumes.dirs.keys()]);
  return copies.length === state.namedVolumes.size ? null : `the agents have the copies ${copies}`;
}
