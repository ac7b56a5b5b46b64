// Lets the real agent measure the usage that a test has stated for its simulated containers.
import type { OpenMeter } from "../../agents/usage/sampler.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { SimRuntime } from "./sim-runtime.ts";

export function simMeters(runtime: SimRuntime, clock: Clock): OpenMeter {
  return (id) => {
    let [cpuSeconds, readAtMs] = [0, clock.monotonicMs()];
    return async () => {
      const container = runtime.containers.get(id);
      if (container === undefined) return null;
      const { cpus = 0, mem = 0 } = container.behavior.usage?.() ?? {};
      cpuSeconds += (cpus * (clock.monotonicMs() - readAtMs)) / 1_000;
      readAtMs = clock.monotonicMs();
      return { cpuSeconds, memBytes: mem * 2 ** 20 };
    };
  };
}
