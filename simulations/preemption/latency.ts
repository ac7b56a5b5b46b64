// Measures the time from a guaranteed task's demand to its TASK_RUNNING update in a full cluster.
import { Framework, runTasks } from "../../src/frameworks/sdk/index.ts";
import { type SimulationOptions, simulate } from "../../src/testkit/index.ts";
import { Team } from "../actors/team.ts";

const AGENTS = 3;
const AGENT_CPUS = 4;
const FRONT = { name: "front", cpus: 2, priority: 0, minHealthy: 0, termMs: 0 };
const POLL_MS = 10;
const TIMEOUT_MS = 60_000;

/**
 * The victims ignore SIGTERM, so they use their whole grace period.
 * @returns virtual milliseconds, or Infinity if the task does not run within a minute
 */
export async function timeToRunning(seed: number, graceSeconds: number): Promise<number> {
  const options: SimulationOptions = {
    seed,
    shrinkFor: 0,
    preemption: true,
    agents: [{ count: AGENTS, cpus: AGENT_CPUS }],
    roles: { web: { guarantees: { cpus: FRONT.cpus } } },
    tasks: () => ({ stopsAfter: "1 hour" }),
  };
  let elapsedMs = Number.POSITIVE_INFINITY;
  await simulate(options, async (cluster) => {
    const web = new Team("web", [FRONT]);
    web.start(cluster.connection());
    const batch = new Framework({ ...cluster.connection(), name: "batch", roles: ["batch"] });
    await batch.start();
    const task = { cpus: 1, mem: 32, command: "render", killGraceSeconds: graceSeconds };
    void runTasks(
      batch,
      Array.from({ length: 2 * AGENTS * AGENT_CPUS }, (_, n) => ({ ...task, id: `render-${n}` })),
    );
    await cluster.until(() => cluster.containers().length === AGENTS * AGENT_CPUS);
    // Varies the phase of the master's timers.
    await cluster.run(5_000 + Math.floor(Math.random() * 1_000));
    const startMs = cluster.now();
    web.scale(FRONT, 1);
    while (web.running(FRONT) === 0 && cluster.now() - startMs < TIMEOUT_MS) await cluster.run(POLL_MS);
    if (web.running(FRONT) > 0) elapsedMs = cluster.now() - startMs;
  });
  return elapsedMs;
}
