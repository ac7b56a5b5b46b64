// Creates a runtime from serializable values, so that a child process can create the same one.
import type { Runtime, RuntimeName } from "../../../src/agents/runtime.ts";
import { createContainerdRuntime } from "../../../src/agents/runtimes/containerd/containerd-runtime.ts";
import type { Isolation } from "../../../src/agents/runtimes/containerd/spec/isolation.ts";
import { createProcessRuntime } from "../../../src/agents/runtimes/process/process-runtime.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { realClock } from "./support.ts";

export interface RuntimePlan {
  readonly name: RuntimeName;
  readonly directory: string;
  /** The containerd socket. Empty for the process runtime. */
  readonly address: string;
  readonly isolation?: Isolation;
}

export function makeRuntime(plan: RuntimePlan): Runtime {
  const common = { directory: plan.directory, logger: silentLogger, clock: realClock };
  return plan.name === "process"
    ? createProcessRuntime(common)
    : createContainerdRuntime({ ...common, address: plan.address, isolation: plan.isolation ?? {} });
}
