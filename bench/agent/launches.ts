// Measures the throughput of short-lived containers, as tasks and with `ctr run` on the same containerd. The two
// alternate, so that both see the same machine load.
import type { Fixture } from "./fixture.ts";
import type { Tasks } from "./tasks.ts";

export interface Launches {
  readonly concurrency: number;
  /** Containers per second, for each round. */
  readonly tepui: readonly number[];
  readonly ctr: readonly number[];
}

export async function measureLaunches(
  fixture: Fixture,
  tasks: Tasks,
  plan: { readonly rounds: number; readonly containers: number; readonly concurrency: number },
): Promise<Launches> {
  const tepui: number[] = [];
  const ctr: number[] = [];
  let id = 0;
  const asTask = () => tasks.run("exit 0", "ended");
  const withCtr = () => {
    const name = `c${plan.concurrency}-${id++}`;
    return fixture.ctr("run", "--rm", fixture.image.name, name, "/bin/sh", "-c", "exit 0");
  };
  await Promise.all([asTask(), withCtr()]);
  for (let round = 0; round < plan.rounds; round++) {
    tepui.push(await rate(plan, asTask));
    ctr.push(await rate(plan, withCtr));
  }
  return { concurrency: plan.concurrency, tepui, ctr };
}

/** Returns containers per second. */
async function rate(
  { containers, concurrency }: { readonly containers: number; readonly concurrency: number },
  start: () => Promise<void>,
): Promise<number> {
  let left = containers;
  const worker = async () => {
    while (left-- > 0) await start();
  };
  const startedAt = performance.now();
  await Promise.all(Array.from({ length: concurrency }, worker));
  return (containers * 1_000) / (performance.now() - startedAt);
}
