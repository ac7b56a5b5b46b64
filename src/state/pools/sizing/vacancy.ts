// Decides whether a machine can do without its tasks: they end by themselves, or fit on the agents that stay open.

import { without } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { locationOf } from "../../../placement/feasible.ts";
import { fitsInto, select } from "../../../placement/room.ts";
import { Fit } from "../../admission/fit.ts";
import { declaredBy } from "../../admission/label.ts";
import { amountsOf } from "../../admission/tasks.ts";
import { agentsWithContainerFiles } from "../../built-in/objects.ts";
import type { Agent, ClusterState, Task } from "../../model.ts";
import { textPropertiesOf } from "../../placement/sites.ts";
import { toWallTime } from "../../wall-time.ts";
import { isEphemeral } from "../queries.ts";
import { type Bin, need } from "./bins.ts";
import { type KeepReason, keepReason } from "./keep-reason.ts";
import { PACKING_WORK_MAX } from "./limits.ts";
import { holdsData, isMember, tenancyOf, tenantsOf, workloadPathOf } from "./tenants.ts";

export class Vacancy {
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #targets: Set<Bin>;
  /** The service paths on each bin, with those that the plan has moved there. */
  readonly #services = new Map<Bin, readonly string[]>();
  #withFiles: ReadonlySet<string> | undefined;
  #work = 0;

  constructor(state: ClusterState, now: Millis, bins: readonly Bin[]) {
    this.#state = state;
    this.#now = now;
    this.#targets = new Set(bins.filter(({ stage }) => stage === "open"));
  }

  /** Returns what the agent has that no drain would move, or that is promised to waiting work. */
  #boundBy(agent: Agent): KeepReason | undefined {
    const { namedVolumes, preemption } = this.#state;
    if (holdsData(agent))
      return keepReason("volume", namedVolumes.values().find(({ agentId }) => agentId === agent.id)?.name);
    if (agent.conversions !== undefined) return keepReason("reservation");
    if (agent.inventory !== undefined) return keepReason("restore");
    const [fixed] = tenantsOf(this.#state, agent, "fixed");
    if (fixed !== undefined) return keepReason("fixed-task", workloadPathOf(this.#state, fixed));
    if (this.#keepsFiles(agent)) return keepReason("container-files");
    return preemption.active.values().some(({ agentId }) => agentId === agent.id)
      ? keepReason("work")
      : undefined;
  }

  /**
   * Takes room on the other agents for the machine's tasks, or else returns what keeps the machine. Jobs do not move, and
   * reopening is cheap, so room for one of them shows that the cluster has some to spare.
   */
  vacate(bin: Bin, agent: Agent, ignoresJobs: boolean): KeepReason | undefined {
    const bound = this.#boundBy(agent);
    if (bound !== undefined) return bound;
    const jobs = ignoresJobs ? [] : tenantsOf(this.#state, agent, "batch");
    const services = tenantsOf(this.#state, agent, "movable");
    const before = new Map<Bin, { room: Bin["room"]; paths: readonly string[] }>();
    for (const task of [...services, ...(services.length === 0 ? jobs.slice(0, 1) : jobs)]) {
      const target = this.#targetFor(task, bin, agent);
      if ("kind" in target) {
        for (const [each, { room, paths }] of before) this.#set(each, room, paths);
        return target;
      }
      const { room } = target.bin;
      const paths = this.#servicesOn(target.bin);
      before.getOrInsert(target.bin, { room, paths });
      const taken = select(this.#needsOf(task, target.agent), room).resources;
      this.#set(target.bin, without(room, taken), [...paths, workloadPathOf(this.#state, task)]);
    }
    for (const target of before.keys()) need(target, keepReason("moves"));
    this.#targets.delete(bin);
    return undefined;
  }

  #set(bin: Bin, room: Bin["room"], paths: readonly string[]): void {
    bin.room = room;
    this.#services.set(bin, paths);
  }

  /** A stopped container keeps its machine until `docker rm`, except in a pool whose machines may vanish anyway. */
  #keepsFiles(agent: Agent): boolean {
    if (isEphemeral(this.#state, agent)) return false;
    this.#withFiles ??= agentsWithContainerFiles(this.#state);
    return this.#withFiles.has(agent.id);
  }

  #targetFor(
    task: Task,
    source: Bin,
    from: Agent,
  ): { readonly bin: Bin; readonly agent: Agent } | KeepReason {
    const fit = new Fit(this.#state, toWallTime(this.#state, this.#now), { tasks: [task] });
    const isService = tenancyOf(this.#state, task) === "movable";
    let kind: KeepReason["kind"] = isService ? "no-room" : "jobs";
    for (const bin of this.#targets) {
      if (this.#work++ >= PACKING_WORK_MAX) break;
      const { agent, room } = bin;
      if (bin === source || agent === undefined || !fitsInto(this.#needsOf(task, agent), room)) continue;
      if (isService && fit.checkAgent(agent) !== null) continue;
      if (!isService || this.#keepsApart(task, source, from, bin, agent)) return { bin, agent };
      kind = "spread";
    }
    return keepReason(kind, workloadPathOf(this.#state, task));
  }

  /**
   * Besides a service's own rules, no move brings members together, leaves the service with fewer zones, or puts all of its
   * replicas on one rented machine.
   */
  #keepsApart(task: Task, source: Bin, from: Agent, target: Bin, to: Agent): boolean {
    const { spreadBy, onePerAgent } = declaredBy(task) ?? {};
    const placeOf = (agent: Agent) => spreadBy && locationOf(textPropertiesOf(this.#state, agent), spreadBy);
    if (placeOf(from) !== placeOf(to)) return false;
    const path = workloadPathOf(this.#state, task);
    const isShared = this.#servicesOn(target).includes(path);
    if (isShared && (onePerAgent === true || isMember(task))) return false;
    const leavesZone = zoneOf(from) !== null && zoneOf(to) !== null && zoneOf(from) !== zoneOf(to);
    if (!isShared && !leavesZone) return true;
    this.#work += this.#targets.size;
    const peers = [...this.#targets].filter((bin) => bin !== source && this.#servicesOn(bin).includes(path));
    const zones = new Set(peers.map(({ agent }) => agent && zoneOf(agent)));
    if (leavesZone && !zones.has(zoneOf(from)) && zones.has(zoneOf(to))) return false;
    return !isShared || target.machine === undefined || peers.length > 1;
  }

  #servicesOn(bin: Bin): readonly string[] {
    const tasks = () => (bin.agent ? tenantsOf(this.#state, bin.agent, "movable") : []);
    return this.#services.getOrInsertComputed(bin, () =>
      tasks().map((task) => workloadPathOf(this.#state, task)),
    );
  }

  #needsOf(task: Task, target: Agent) {
    return { role: task.role, ...amountsOf(this.#state, [task], target) };
  }
}

function zoneOf({ spec }: Agent): string | null {
  return spec.facts?.zone ?? null;
}
