// Runs a test once in a fresh cluster, from bootstrap until the test returns.

import { randomUuid } from "../kernel/random.ts";
import { bootstrap, worldOptions } from "./bootstrap.ts";
import { type InjectedFault, SimulatedCluster, TEST } from "./cluster.ts";
import type { SimulatedBackups } from "./machines/machine.ts";
import { findingsOf, notesOf } from "./report/findings.ts";
import type { Cluster, SimulationOptions, SimulationReport } from "./types.ts";
import { ClusterWorld, type WorldOptions } from "./world.ts";

export interface AttemptOptions {
  readonly seed: string;
  readonly options: SimulationOptions;
  /** The moment that `options.from` names. */
  readonly fork?: WorldOptions["fork"];
  readonly stackCache?: WorldOptions["stackCache"];
  readonly test: (cluster: Cluster, world: ClusterWorld) => unknown;
  /** Selects the planned faults to inject. @param run counted from 1 @param number position in that run's plan */
  readonly shouldInject: (run: number, number: number) => boolean;
  readonly backups?: SimulatedBackups;
  readonly onPassSkipped?: WorldOptions["onPassSkipped"];
  readonly print?: WorldOptions["print"];
}

export interface Attempt {
  readonly report: SimulationReport;
  /** The error thrown by the test, or an uncaught error of a scheduler. Undefined if the test passed. */
  readonly failure: { readonly error: unknown } | undefined;
  readonly faults: readonly InjectedFault[];
  readonly situations: ReadonlyMap<string, boolean>;
  /** The real (not simulated) I/O that the test used. */
  readonly realIo: readonly string[];
  readonly world: ClusterWorld;
}

/** In virtual time. A test that runs longer is assumed to hang. */
const TEST_TIMEOUT_MS = 30 * 86_400_000;

export async function attempt({
  seed,
  options,
  test,
  shouldInject,
  ...parts
}: AttemptOptions): Promise<Attempt> {
  const { signal } = options;
  let failure: Attempt["failure"];
  const failed = (error: unknown): void => {
    failure ??= { error };
    world.loop.stop();
  };
  const world = new ClusterWorld({ ...worldOptions(seed, options, parts.fork), ...parts }, failed);
  const onAbort = (): void => failed(signal?.reason);
  if (signal?.aborted === true) onAbort();
  signal?.addEventListener("abort", onAbort);
  await bootstrap(world, options, () => failure !== undefined);
  const cluster = new SimulatedCluster({
    world,
    seed,
    shouldInject,
    aimsFaults: options.aimFaults !== false,
  });
  const process = world.startProcess(TEST);
  if (failure === undefined) {
    world.loop.schedule(0, process.life, () => {
      process
        .enter(async () => test(cluster, world))
        .then(async () => {
          await cluster.schedule.finish();
          cluster.invariants.check();
          world.loop.stop();
        })
        .catch(failed);
    });
    await world.run(world.loop.now + TEST_TIMEOUT_MS * 1_000);
    if (failure === undefined && world.loop.now >= TEST_TIMEOUT_MS * 1_000)
      failed(new Error("the test did not finish within 30 days of virtual time"));
  }
  signal?.removeEventListener("abort", onAbort);
  for (const each of world.processes.values()) each.detach();
  return {
    report: {
      seed,
      hash: world.trace.hash(),
      virtualMs: cluster.now(),
      // A run may fail before the cluster has a state.
      ...(failure === undefined
        ? findingsOf(world, cluster.schedule)
        : { ...notesOf(world), ...cluster.schedule.findings() }),
      ...(world.forkReport && { fork: world.forkReport() }),
    },
    failure,
    world,
    faults: cluster.faults,
    situations: cluster.situations,
    realIo: [...world.realIo.used],
  };
}

export function randomSeed(): string {
  const random = { uint32: () => Math.floor(Math.random() * 2 ** 32) };
  return randomUuid(random).slice(0, 8);
}
