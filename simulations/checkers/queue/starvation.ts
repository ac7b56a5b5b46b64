// Checks that no entitled demand waits for ever, and that demand which cannot start holds nothing for ever. It decides
// what can start from the agents, the quotas and the tasks that never end, without the queue's code.
import type { JobsState } from "../../../src/frameworks/jobs/core/model.ts";
import { asId, type RoleName } from "../../../src/kernel/ids.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { type Check, createCheck } from "../check.ts";
import { capacityOf, guaranteeOf, liveTasks, totalCpus } from "../preemption/usage.ts";

const checkStarts: Check = createCheck("entitled-demand-starts");
const checkEnds: Check = createCheck("holds-end");

/** A job whose tasks start together, or that has only one. */
export interface Submitted {
  readonly id: string;
  readonly role: string;
  readonly cpus: number;
  readonly instances: number;
}

/** Returns the jobs that have never started although they could. */
export function starved(
  state: ClusterState,
  submitted: readonly Submitted[],
  jobs: JobsState | undefined,
  isEndless: (taskId: string) => boolean,
): readonly Submitted[] {
  const unstarted = [...(jobs?.runs.values() ?? [])].filter(
    ({ run, tasks }) => run.end === undefined && [...tasks.values()].every(({ isUnstarted }) => isUnstarted),
  );
  const endless = liveTasks(state).filter(({ id }) => isEndless(id));
  const rooms = [...state.agents.keys()].map(
    (agentId) => capacityOf(state, agentId) - totalCpus(endless.filter((task) => task.agentId === agentId)),
  );
  return submitted.filter(({ id, role, cpus, instances }) => {
    const millis = cpus * 1_000;
    const others = [...state.allocator.quotas.keys()].filter((each) => each !== role);
    const guaranteed = others.reduce((sum, each) => sum + guaranteeOf(state, each), 0);
    const limit = state.allocator.roles.get(asId<RoleName>(role))?.quota?.limits.get("cpus");
    const most = Math.min(
      rooms.reduce((sum, room) => sum + room, -guaranteed),
      limit ?? Infinity,
    );
    const slots = rooms.reduce((sum, room) => sum + Math.floor(room / millis), 0);
    return unstarted.some(({ run }) => run.jobId === id) && instances <= slots && instances * millis <= most;
  });
}

export function checkNotStarved({ preemption }: ClusterState, waiting: readonly Submitted[]): void {
  checkStarts(waiting.length === 0, "an entitled job waits for ever", () => ({
    waiting,
    holds: [...preemption.holds.values()],
  }));
}

export function checkNothingHeld({ preemption: { holds, active } }: ClusterState): void {
  checkEnds(holds.size + active.size === 0, "resources stay held although no more work arrives", () => ({
    holds: [...holds.values()],
    active: [...active.values()],
  }));
}
