// Runs trials inside Vitest. The sources stay loaded between trials, because loading takes far longer than most tests.
import { flushCompileCache } from "node:module";
import { connect } from "node:net";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { type RunnerTask, type RunnerTestCase, type RunnerTestFile, TestRunner } from "vitest";
import { cpuMs, startCpuLimit } from "./cpu-limit.ts";
import type { Failure, TestRun, Trial } from "./trial.ts";

const PROBES_MAX = 2 ** 18;

const stryker = { activeMutant: undefined as string | undefined };
const reached = Buffer.alloc(PROBES_MAX);
Object.assign(globalThis, { __stryker__: stryker, __reached: reached });
const limitCpu = startCpuLimit();
const socket = connect(process.env.TEPUI_TRIALS_SOCKET ?? "").on("close", () => process.kill(process.ppid));
const requests = createInterface(socket)[Symbol.asyncIterator]();

function takeCoverage(): readonly number[] {
  const covered: number[] = [];
  for (let probe = reached.indexOf(1); probe >= 0; probe = reached.indexOf(1, probe + 1)) covered.push(probe);
  reached.fill(0);
  return covered;
}

function flatten(task: RunnerTask): readonly RunnerTask[] {
  return task.type === "test" ? [task] : [task, ...task.tasks.flatMap(flatten)];
}

export default class TrialRunner extends TestRunner {
  #count = 0;
  #trial: Trial | undefined;
  #tasks: readonly RunnerTask[] = [];
  #passed: TestRun[] = [];
  #covered: (readonly number[])[] = [];
  #failure: Failure | undefined;
  #cpuMsAt = { trial: 0, test: 0 };

  override async importFile(): Promise<void> {
    const trial: Trial = JSON.parse((await requests.next()).value ?? "");
    [this.#trial, this.#passed, this.#covered, this.#failure] = [trial, [], [], undefined];
    Object.assign(this.config, { testTimeout: trial.timeoutMs, hookTimeout: trial.timeoutMs });
    stryker.activeMutant = trial.mutant;
    this.#cpuMsAt.trial = cpuMs();
    limitCpu(trial.cpuMsMax);
    takeCoverage();
    for (const file of ["test/support/restore-globals.ts", trial.file])
      await import(`${resolve(file)}?${this.#count++}`);
  }

  onCollected(files: RunnerTestFile[]): void {
    this.#tasks = files.flatMap(flatten);
    const { tests, withEarlier } = this.#trial ?? {};
    const isChosen = (position: number) =>
      tests?.some((each) => (withEarlier ? position <= each : position === each)) ?? true;
    for (const [position, task] of this.#tasks.entries()) {
      task.concurrent = false;
      if (task.type === "test" && !isChosen(position)) task.mode = "skip";
    }
  }

  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    if (this.#failure !== undefined && this.#trial?.mutant !== undefined) test.mode = "skip";
    await super.onBeforeRunTask(test);
    this.#covered.push(takeCoverage());
    this.#cpuMsAt.test = cpuMs();
  }

  override onAfterRunTask(test: RunnerTestCase): void {
    super.onAfterRunTask(test);
    const [position, wallMs] = [this.#tasks.indexOf(test), test.result?.duration ?? 0];
    if (test.result?.state === "pass")
      this.#passed.push({ position, wallMs, cpuMs: cpuMs() - this.#cpuMsAt.test, covered: takeCoverage() });
    if (test.result?.state !== "fail") return;
    const message = `${test.name}: ${test.result.errors?.[0]?.message}`;
    this.#failure = { position, message, isTimeout: wallMs >= test.timeout };
  }

  override onAfterRunFiles(files: RunnerTestFile[]): void {
    super.onAfterRunFiles(files);
    stryker.activeMutant = undefined;
    const suites = this.#tasks.filter(({ type }) => type === "suite");
    const [error] = suites.flatMap(({ result }) => result?.errors ?? []);
    const failure = this.#failure ?? (error && { message: error.message, isTimeout: false });
    const setupMs = this.#passed.reduce((rest, test) => rest - test.cpuMs, cpuMs() - this.#cpuMsAt.trial);
    limitCpu(Number.POSITIVE_INFINITY);
    flushCompileCache();
    socket.write(
      `${JSON.stringify({ failure, setupMs, passed: this.#passed, covered: this.#covered.flat() })}\n`,
    );
  }
}
