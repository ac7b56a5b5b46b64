// Generates the log of a busy cluster: four teams with services, single tasks, arrays and gangs, and preemption.

import { below, between, hashText, pick, seededRandom } from "../../src/kernel/random.ts";
import { QueueWorld, type RecordedLog, workloadOfTask } from "../worlds/queue/world.ts";

const TEAMS = ["a", "b", "c", "d"];
const CPUS_PER_AGENT = 8;
/** Of ten runs, six have one task, three are arrays and one is a gang. */
const SHAPES = [
  ...[1, 1, 2, 2, 4, 8].map((cpus) => ({ instances: 1, cpus })),
  { instances: 8, cpus: 2, priority: 5 },
  { instances: 20, cpus: 2 },
  { instances: 38, cpus: 1, backfill: true },
  { instances: 8, cpus: 4, gang: true },
];

export async function recordDay(size: {
  agents: number;
  tasks: number;
  spanMs: number;
  load: number;
}): Promise<RecordedLog> {
  const { agents, tasks, spanMs, load } = size;
  const random = seededRandom("day");
  const runs = [];
  for (let count = 0; count < tasks; count += runs.at(-1)?.instances ?? 0) runs.push(pick(random, SHAPES));
  const cpus = runs.reduce((sum, run) => sum + run.instances * run.cpus, 0);
  const meanMs = Math.ceil((load * agents * CPUS_PER_AGENT * spanMs) / cpus);
  const behaviorOf = (taskId: string) => {
    const [name, run = ""] = [workloadOfTask(taskId), taskId.split(".")[0]];
    if (name.startsWith("/")) return { runMs: Number.POSITIVE_INFINITY };
    return { runMs: meanMs / 2 + (hashText(name.endsWith("gang") ? run : taskId) % meanMs) };
  };
  const world = new QueueWorld({
    policy: { preemption: true },
    idlePassMs: 30_000,
    roles: TEAMS,
    latencyMs: 3,
    behaviorOf,
    hasStores: true,
  });
  const log = world.record();
  for (let at = 0; at < agents; at++) world.addAgent(`agent${at}`, CPUS_PER_AGENT, `r${at % 10}`);
  for (const role of TEAMS)
    world.putService(`/${role}/web`, { role, cpus: 1, instances: Math.ceil(agents / 5) });
  for (const shape of runs) {
    const role = pick(random, TEAMS);
    const id = `${role}-${SHAPES.indexOf(shape)}${"gang" in shape ? "-gang" : ""}`;
    const timeLimitSeconds = Math.ceil((between(random, 2, 4) * meanMs) / 1_000);
    world.cluster.clock.after(below(random, spanMs), () =>
      world.runJob(id, { ...shape, role, timeLimitSeconds }),
    );
  }
  await world.cluster.run(spanMs);
  return log;
}
