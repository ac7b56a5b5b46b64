// The health monitor of a simulated master. It starts with the first GPU problem, because its timers and events would change
// the runs of existing seeds. It ignores agents' other reports, so that a fork keeps their recorded conditions.
import type { BaseContext } from "../../api/base-context.ts";
import { type AgentHealth, HealthMonitor } from "../../api/health/monitor.ts";
import { gpuConditionOf } from "../../state/health/gpus.ts";

export function createGpuHealth({ master, clock, isLeading }: BaseContext): AgentHealth & { stop(): void } {
  const monitor = new HealthMonitor({
    master,
    clock,
    diskPressureOf: async () => null,
    mastersLackingKeys: async () => [],
  });
  let isStarted = false;
  return {
    reportDisk: () => undefined,
    reportDns: () => undefined,
    reportProblem(type, agentId, problem, usableGpus) {
      if (type !== "gpus-withdrawn" || !isLeading()) return;
      if (!isStarted && (problem ?? gpuConditionOf(master.state(), agentId)) !== undefined) {
        isStarted = true;
        monitor.start();
      }
      monitor.reportProblem(type, agentId, problem, usableGpus);
    },
    stop() {
      isStarted = false;
      monitor.stop();
    },
  };
}
