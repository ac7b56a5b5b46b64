// Runs trials inside Vitest. The sources stay loaded between trials, because loading takes far longer than most tests.
import { flushCompileCache } from "node:module";
import { connect } from "node:net";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { type RunnerTask, type RunnerTestCase, type RunnerTestFile, TestRunner } from "vitest";
import type { Failure, TestRun, Trial } from "./trial.ts";

const stryker = { activeMutant: undefined as string | undefined, mutantCoverage: { static: {} } };
Object.assign(globalThis, { __stryker__: stryker });
const socket = connect(process.env.TEPUI_TRIALS_SOCKET ?? "").on("close", () => process.kill(process.ppid));
const requests = createInterface(socket)[Symbol.asyncIterator]();

function takeCoverage(): readonly string[] {
  const covered = Object.keys(stryker.mutantCoverage.static);
  stryker.mutantCoverage.static = {};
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
  #covered: (readonly string[])[] = [];
  #failure: Failure | undefined;
  #cpu = process.cpuUsage();

  override async importFile(): Promise<void> {
    const trial: Trial = JSON.parse((await requests.next()).value ?? "");
    [this.#trial, this.#passed, this.#covered, this.#failure] = [trial, [], [], undefined];
    Object.assign(this.config, { testTimeout: trial.timeoutMs, hookTimeout: trial.timeoutMs });
    stryker.activeMutant = trial.mutant;
    takeCoverage();
    for (const file of ["test/support/restore-globals.ts", trial.file])
      await import(`${resolve(file)}?${this.#count++}`);
  }

  onCollected(files: RunnerTestFile[]): void {
    this.#tasks = files.flatMap(flatten);
    for (const [position, task] of this.#tasks.entries()) {
      task.concurrent = false;
      if (task.type === "test" && this.#trial?.tests?.includes(position) === false) task.mode = "skip";
    }
  }

  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    if (this.#failure !== undefined) test.mode = "skip";
    await super.onBeforeRunTask(test);
    this.#covered.push(takeCoverage());
    this.#cpu = process.cpuUsage();
  }

  override onAfterRunTask(test: RunnerTestCase): void {
    super.onAfterRunTask(test);
    const [position, wallMs] = [this.#tasks.indexOf(test), test.result?.duration ?? 0];
    const { user, system } = process.cpuUsage(this.#cpu);
    if (test.result?.state === "pass")
      this.#passed.push({ position, wallMs, cpuMs: (user + system) / 1_000, covered: takeCoverage() });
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
    flushCompileCache();
    socket.write(`${JSON.stringify({ failure, passed: this.#passed, covered: this.#covered.flat() })}\n`);
  }
}
