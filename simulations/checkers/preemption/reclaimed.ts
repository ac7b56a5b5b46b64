// Finds a guarantee that is not reclaimed: a framework's waiting task fits within its role's guarantee, and some agent has
// enough unprotected tasks. It tries every subset of an agent's tasks.
import type { ClusterState, Task } from "../../../src/state/model.ts";
import type { Team } from "../../actors/team.ts";
import { capacityOf, guaranteeOf, liveTasks, totalCpus } from "./usage.ts";

/** Returns null if no such task waits. */
export function whyNotReclaimed(state: ClusterState, teams: readonly Team[]): string | null {
  const tasks = liveTasks(state);
  // The master reclaims a silent framework's guarantee as a total, which may be spread over the agents.
  for (const team of teams.filter(({ isSilent }) => !isSilent)) {
    const unused = guaranteeOf(state, team.role) - totalCpus(tasks.filter(({ role }) => role === team.role));
    for (const group of team.groups) {
      const needed = group.cpus * 1_000;
      if (team.waiting(group) <= 0 || needed > unused) continue;
      const victims = findVictims(
        state,
        teams.filter((other) => other !== team),
        needed,
      );
      if (victims !== undefined)
        return `${group.name} waits, and would fit without [${victims.map(({ id }) => id).join(", ")}]`;
    }
  }
  return null;
}

function findVictims(
  state: ClusterState,
  others: readonly Team[],
  needed: number,
): readonly Task[] | undefined {
  const tasks = liveTasks(state);
  for (const agentId of state.allocator.agents.keys()) {
    const onAgent = tasks.filter((task) => task.agentId === agentId);
    const free = capacityOf(state, agentId) - totalCpus(onAgent);
    const candidates = onAgent.filter((task) => others.some(({ role }) => role === task.role));
    const found = subsets(candidates).find(
      (victims) =>
        free + totalCpus(victims) >= needed && others.every((team) => mayLose(state, team, victims)),
    );
    if (found !== undefined) return found;
  }
  return undefined;
}

function mayLose(state: ClusterState, { role, groups }: Team, victims: readonly Task[]): boolean {
  if (!victims.some((task) => task.role === role)) return true;
  const kept = liveTasks(state).filter((task) => task.role === role && !victims.includes(task));
  const keepsBudgets = groups.every(({ name, minHealthy }) => {
    const isMember = ({ id }: Task): boolean => id.startsWith(`${name}.`);
    return !victims.some(isMember) || kept.filter(isMember).length >= minHealthy;
  });
  return keepsBudgets && totalCpus(kept) >= guaranteeOf(state, role);
}

function subsets(tasks: readonly Task[]): readonly (readonly Task[])[] {
  return tasks.reduce<Task[][]>((all, task) => all.flatMap((subset) => [subset, [...subset, task]]), [[]]);
}
