// Times the leader's preemption passes in a full cluster of 10,000 agents with 20 tasks each.
import { asId, asMillis, type FrameworkId, type TaskId } from "../../src/kernel/ids.ts";
import { decide } from "../../src/state/decide.ts";
import type { Event } from "../../src/state/events.ts";
import { evolve } from "../../src/state/evolve.ts";
import type { Request } from "../../src/state/scheduling/model.ts";
import { SearchSchedule } from "../../src/state/scheduling/schedule.ts";
import { agentSpec, scalars, statusOf } from "../../test/unit/state/support/cluster.ts";
import { demand, PreemptingCluster } from "../../test/unit/state/support/preempting-cluster.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { type Cell, cost, reference } from "../suite/table.ts";
import { timeOf } from "./measure.ts";

const AGENTS = 10_000;
const TASKS_PER_AGENT = 20;
const ROLES = 10;
const TASKS_PER_GROUP = 100;
const PASS_INTERVAL_MS = 100;
const TASK = scalars({ cpus: 1, mem: 1_024 });

const { passes } = parseOptions(
  "Measures the CPU time of the leader's preemption passes in a full cluster.",
  {
    passes: [20, "passes per case"],
  },
);

const rows: Cell[][] = [];
const cluster = new PreemptingCluster();
cluster.quota("web", { cpus: 10_000 });
const web = cluster.team("web");
const batch = Array.from({ length: ROLES }, (_, at) => cluster.team(`batch-${at}`));

/** Bypasses the test cluster, which checks all invariants after each command. */
function apply(event: Event): void {
  evolve(cluster.state, event, asMillis(cluster.now));
}

function prefixOf(index: number): string {
  return `group-${Math.floor(index / TASKS_PER_GROUP / ROLES)}.`;
}

function addAgent(number: number): void {
  const agentId = asId<never>(`c-S${number}`);
  const spec = agentSpec(scalars({ cpus: TASKS_PER_AGENT, mem: TASKS_PER_AGENT * 1_024 }));
  const corrections = { run: [], kill: [], shutdownExecutors: [], shutdownFrameworks: [] };
  apply({ kind: "AgentRegistered", agentId, minted: true, spec, connectionId: agentId, corrections });
  for (let index = number * TASKS_PER_AGENT; index < (number + 1) * TASKS_PER_AGENT; index++) {
    const task = {
      frameworkId: batch[index % ROLES] ?? web,
      taskId: asId<TaskId>(`${prefixOf(index)}${index}`),
      agentId,
    };
    const status = statusOf("TASK_RUNNING", null, cluster.now++);
    apply({
      kind: "TaskLaunched",
      ...task,
      role: asId(`batch-${index % ROLES}`),
      resources: TASK,
      wire: {},
      executor: null,
    });
    apply({ kind: "TaskStatusUpdated", ...task, status, latestState: status.state });
  }
}

function state(frameworkId: FrameworkId, request: Partial<Request>): void {
  apply({
    kind: "DemandStated",
    frameworkId,
    demands: [],
    budgets: [],
    protectsOtherTasks: false,
    ...request,
  });
}

function setBudgets(minHealthy: number): void {
  const budgets = Array.from({ length: (AGENTS * TASKS_PER_AGENT) / TASKS_PER_GROUP / ROLES }, (_, at) => {
    const name = prefixOf(at * TASKS_PER_GROUP * ROLES);
    return { name, taskIdPrefixes: [name], minHealthy };
  });
  for (const frameworkId of batch) state(frameworkId, { budgets });
}

/** The decisions are not applied, so every pass sees the same state. */
function measure(title: string, frameworkId: FrameworkId, demands: Request["demands"]): void {
  state(frameworkId, { demands });
  const searches = new SearchSchedule();
  let started = 0;
  const times = Array.from({ length: passes }, () => {
    cluster.wait(PASS_INTERVAL_MS);
    return timeOf(() => {
      const decision = decide(cluster.state, { kind: "preempt" }, { ...cluster.context(), searches });
      started = Math.max(started, decision.kind === "accepted" ? decision.events.length : 0);
    });
  });
  state(frameworkId, {});
  rows.push([title, reference(started), cost(median(times), "ms"), cost(Math.max(...times), "ms")]);
}

for (let number = 0; number < AGENTS; number++) addAgent(number);
const wanted = demand("web", 0, { resources: scalars({ cpus: 4, mem: 4_096 }) });
const manyKinds = Array.from({ length: 1_000 }, (_, at) => ({ ...wanted, name: `kind-${at}` }));
measure("one task", web, [wanted]);
measure("1,000 tasks", web, [{ ...wanted, count: 1_000 }]);
measure("one task; none has a lower priority", batch[0] ?? web, [{ ...wanted, role: asId("batch-0") }]);
setBudgets(TASKS_PER_GROUP / 2);
measure("one task; all tasks are in budgets", web, [wanted]);
setBudgets(TASKS_PER_GROUP);
measure("one task; budgets protect all tasks", web, [wanted]);
measure("1,000 kinds of task; budgets protect all tasks", web, manyKinds);
report({ id: "victims", columns: ["Waiting", "Preemptions per pass", "Median CPU time", "Maximum"], rows });
