// Measures a full cluster in which runs finish one at a time. A new run keeps the queue at its length.
import { setTimeout as sleep } from "node:timers/promises";
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import { EmulatedAgent, type FleetCounts } from "../fleet/agents.ts";
import type { ServicesProcess } from "../services/process.ts";
import { until } from "../services/workload.ts";
import { cpuMs } from "../startup/usage.ts";
import { cost, type Figure } from "../suite/table.ts";

const WARM_UP_RUNS = 20;
const MEASURED_RUNS = 100;
const PAUSE_MS = 200;

export interface Site {
  readonly master: string;
  readonly services: ServicesProcess;
  /** Each finishes one running task. The newest task is last. */
  readonly finishers: (() => void)[];
}

export class FinishingAgent extends EmulatedAgent {
  readonly #finishers: Site["finishers"];

  constructor(number: number, masters: readonly string[], counts: FleetCounts, finishers: Site["finishers"]) {
    super(number, masters, counts, { skipsStarting: true });
    this.#finishers = finishers;
  }

  protected override onFrame(frame: MasterFrame): void {
    super.onFrame(frame);
    const tasks = frame.kind === "run" ? [frame.task] : frame.kind === "run-tasks" ? frame.tasks : [];
    for (const { task_id } of tasks)
      this.#finishers.push(() => this.report(task_id.value, { state: "TASK_FINISHED" }));
  }
}

/** Returns the CPU time of the services and the bytes of the log, for each run. */
export async function measureTurnover(site: Site, jobId: string): Promise<readonly Figure[]> {
  await finishRuns(site, jobId, WARM_UP_RUNS);
  const before = await countersOf(site);
  await finishRuns(site, jobId, MEASURED_RUNS);
  const after = await countersOf(site);
  return [
    cost((after.ms - before.ms) / MEASURED_RUNS, "ms"),
    cost((after.bytes - before.bytes) / MEASURED_RUNS / 1_000, "KB"),
  ];
}

async function finishRuns({ services, finishers }: Site, jobId: string, count: number): Promise<void> {
  const slots = finishers.length;
  for (let at = 0; at < count; at++) {
    finishers.pop()?.();
    await Promise.all([services.call("POST", `/v1/jobs/${jobId}/runs`), sleep(PAUSE_MS)]);
  }
  await until("a full cluster", () => finishers.length === slots);
}

async function countersOf({ master, services }: Site) {
  const metrics = await (await fetch(`http://${master}/metrics`)).text();
  const bytes = Number(/^tepui_log_written_bytes_total\S* (\S+)/m.exec(metrics)?.[1]);
  return { ms: cpuMs(services.pid() ?? 0), bytes };
}
