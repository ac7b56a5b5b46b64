// The resources and container behavior of the agents in a simulated world.
import type { AgentMachineOptions } from "../../../src/testkit/machines/agent-machine.ts";
import { agentStubs } from "../../../src/testkit/virtual/agent-stubs.ts";
import { behaviorFromEnvironment, type ContainerObserver } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { SimOptions } from "./options.ts";

/** The static disk reservation on each agent. */
export const STATIC_DISK = { role: "batch", megabytes: 64 } as const;
/** Unreserved disk per agent. */
const DISK_MEGABYTES = 4_096;

export function agentMachineOptions(options: SimOptions, observer: ContainerObserver): AgentMachineOptions {
  const { agentCpus, agentMem, operationsEveryMs, workload } = options;
  const hasOperations = operationsEveryMs !== null || workload.operations > 0 || workload.groups > 0;
  const scalar = (name: string, value: number) => ({ name, type: "SCALAR" as const, scalar: { value } });
  const disks = [
    scalar("disk", DISK_MEGABYTES),
    { ...scalar("disk", STATIC_DISK.megabytes), role: STATIC_DISK.role },
  ];
  return {
    ...agentStubs,
    name: "process",
    observer,
    behavior: behaviorFromEnvironment,
    faults: { launchMs: { low: 1, high: 200 }, launchFailure: workload.launchFailure },
    info: {
      resources: [scalar("cpus", agentCpus), scalar("mem", agentMem), ...(hasOperations ? disks : [])],
    },
  };
}
