// Reproduces figure 7 of the Omega paper (Schwarzkopf et al., EuroSys 2013). One framework runs many short batch jobs;
// another runs a few long service jobs with increasing decision times. With pessimistic offers, the slow framework
// locks its offers while it decides, so the fast one gets only the resources freed in the meantime and abandons jobs.
// See docs/internals/design.md.
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, seededRandom } from "../../src/kernel/random.ts";
import { resources, VirtualCluster } from "./cluster.ts";
import { type Job, OmegaScheduler } from "./scheduler.ts";

export interface ExperimentOptions {
  readonly seed: string;
  /** `t_job` of the service framework. Milliseconds. */
  readonly serviceDecisionMs: number;
  readonly optimisticAfterMs: number | null;
  /** Attempts after which a job is abandoned; 1,000 in the paper. */
  readonly attemptsMax: number;
  /** The virtual time during which jobs arrive. */
  readonly lengthMs: number;
}

export interface Outcome {
  readonly batch: JobStats;
  readonly service: JobStats;
}

export interface JobStats {
  readonly jobs: number;
  readonly placed: number;
  readonly abandoned: number;
  /** Time from a job's arrival until all its tasks are placed. Counts only placed jobs. */
  readonly meanWaitMs: number;
  readonly p90WaitMs: number;
  /** Offers that another framework used first. */
  readonly lostOffers: number;
}

const AGENTS = 18;
const AGENT_RESOURCES = "cpus:8;mem:32768";
/** The minimum `--allocation-interval`. In the paper, offers follow each other without delay. */
const CYCLE_MS = 50;
const TASK_DECISION_MS = 5;
const BATCH_DECISION_MS = 100;
const BATCH_EVERY_MS = 6_000;
const SERVICE_EVERY_MS = 60_000;

export async function runOmega(options: ExperimentOptions): Promise<Outcome> {
  const { seed, optimisticAfterMs, attemptsMax, lengthMs, serviceDecisionMs } = options;
  const cluster = new VirtualCluster(optimisticAfterMs);
  for (let number = 0; number < AGENTS; number++) cluster.addAgent(resources(AGENT_RESOURCES), number);
  const schedulerOf = (name: string, decisionMs: number) =>
    new OmegaScheduler(cluster, name, attemptsMax, ({ left }) => decisionMs + TASK_DECISION_MS * left);
  const batch = schedulerOf("batch", BATCH_DECISION_MS);
  const service = schedulerOf("service", serviceDecisionMs);
  everyCycle(cluster);
  const arrivals = { batch: 0, service: 0 };
  arrive(cluster, seededRandom(`batch ${seed}`), BATCH_EVERY_MS, lengthMs, (random) => {
    arrivals.batch++;
    batch.submit(batchJob(random, cluster.now));
  });
  arrive(cluster, seededRandom(`service ${seed}`), SERVICE_EVERY_MS, lengthMs, (random) => {
    arrivals.service++;
    service.submit(serviceJob(random, cluster.now));
  });
  await cluster.runUntil(lengthMs);
  return { batch: jobStats(batch, arrivals.batch), service: jobStats(service, arrivals.service) };
}

function everyCycle(cluster: VirtualCluster): void {
  cluster.do({ kind: "expire" });
  cluster.do({ kind: "allocate" });
  cluster.at(cluster.now + CYCLE_MS, () => everyCycle(cluster));
}

/** Poisson arrivals. */
function arrive(
  cluster: VirtualCluster,
  random: Random,
  everyMs: number,
  endMs: number,
  submit: (random: Random) => void,
): void {
  const at = cluster.now + exponential(random, everyMs);
  if (at > endMs) return;
  cluster.at(at, () => {
    submit(random);
    arrive(cluster, random, everyMs, endMs, submit);
  });
}

/** Most jobs have small tasks; one in five has tasks that need half an agent. */
function batchJob(random: Random, arrivedAt: number): Job {
  const isLarge = chance(random, 1 / 5);
  return {
    arrivedAt,
    task: resources(isLarge ? "cpus:4;mem:8192" : "cpus:1;mem:1024"),
    taskMs: 1_000 + exponential(random, 40_000),
    left: isLarge ? between(random, 1, 4) : between(random, 2, 16),
    attempts: 0,
  };
}

function serviceJob(random: Random, arrivedAt: number): Job {
  return {
    arrivedAt,
    task: resources("cpus:1;mem:4096"),
    taskMs: 60_000 + exponential(random, 540_000),
    left: between(random, 1, 6),
    attempts: 0,
  };
}

/** Whole milliseconds. */
function exponential(random: Random, meanMs: number): number {
  const fraction = (random.uint32() + 1) / 0x1_0000_0001;
  return Math.max(1, Math.round(-Math.log(fraction) * meanMs));
}

function jobStats({ tally }: OmegaScheduler, jobs: number): JobStats {
  const waits = [...tally.waitsMs].sort((a, b) => a - b);
  const sum = waits.reduce((all, ms) => all + ms, 0);
  return {
    jobs,
    placed: tally.placed,
    abandoned: tally.abandoned,
    meanWaitMs: waits.length === 0 ? 0 : sum / waits.length,
    p90WaitMs: waits[Math.floor(waits.length * 0.9)] ?? 0,
    lostOffers: tally.lost,
  };
}
