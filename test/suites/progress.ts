// Records each test file's result when it ends. Vitest prints errors only after the last file, which may be an hour later.

import { relative } from "node:path";
import type { Reporter, TestModule, TestSpecification, Vitest } from "vitest/node";
import type { Results } from "./results.ts";
import { fileId } from "./shards.ts";
import { NOT_STARTED } from "./slices.ts";

const ERROR_LINES_MAX = 20;

export class ProgressReporter implements Reporter {
  readonly #results: Results;
  readonly #failed = new Set<string>();
  #vitest: Vitest | undefined;
  #remaining = 0;
  #isAlone = false;
  /** A file that ran only some of its tests has not passed. */
  #isPartial = false;

  constructor(results: Results) {
    this.#results = results;
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
    vitest.onCancel(() => {
      this.#isPartial = true;
    });
  }

  onTestRunStart(files: readonly TestSpecification[]): void {
    this.#remaining = files.length;
    this.#isAlone = files.length === 1;
    for (const file of files) this.#results.keyOf(idOf(file));
    this.#isPartial =
      this.#vitest?.config.testNamePattern !== undefined || files.some(({ testLines }) => testLines?.length);
  }

  onTestModuleEnd(module: TestModule): void {
    this.#remaining--;
    if ([...module.children.tests()].some(({ name }) => name === NOT_STARTED)) return;
    const unhandled = this.#unhandledErrors(module);
    if (module.ok() && unhandled.length === 0) {
      if (!this.#isPartial) this.#record(module, true);
      return;
    }
    this.#record(module, false);
    if (this.#isAlone) return;
    const errors = [...errorsOf(module), ...unhandled].map((text) =>
      text.split("\n").slice(0, ERROR_LINES_MAX).join("\n"),
    );
    this.#vitest?.logger.log(`FAILED ${idOf(module)}\n${errors.join("\n").replace(/^/gm, "    ")}`);
    this.#vitest?.logger.log(`Failed so far, with ${this.#remaining} to go: ${[...this.#failed].join(" ")}`);
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // An unhandled error can arrive after its file's end.
    for (const module of modules) if (this.#unhandledErrors(module).length > 0) this.#record(module, false);
    if (this.#failed.size > 0) this.#vitest?.logger.log(`Failed files: ${[...this.#failed].join(" ")}`);
  }

  #record(module: TestModule, passed: boolean): void {
    const id = idOf(module);
    if (!passed) this.#failed.add(id);
    const tests = [...module.children.allTests("passed")].length;
    this.#results.record({ id, passed, seconds: secondsOf(module), tests });
  }

  #unhandledErrors({ moduleId }: TestModule): readonly string[] {
    const all = (this.#vitest?.state.getUnhandledErrors() ?? []) as readonly Record<string, string>[];
    return all
      .filter((error) => error.VITEST_TEST_PATH === moduleId)
      .map(({ message }) => `unhandled: ${message}`);
  }
}

export function idOf({ moduleId, project }: TestModule | TestSpecification): string {
  return fileId(project.name, relative(project.config.root, moduleId));
}

/** Rounds up. */
function secondsOf(module: TestModule): number {
  const { duration, collectDuration } = module.diagnostic();
  return Math.ceil((duration + collectDuration) / 1_000);
}

function errorsOf(module: TestModule): readonly string[] {
  const ofHooks = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const ofTests = [...module.children.allTests("failed")].flatMap((test) =>
    (test.result().errors ?? []).map(({ message, diff = "" }) =>
      `${test.fullName}: ${message}\n${diff}`.trim(),
    ),
  );
  return [...ofHooks.map(({ message }) => message), ...ofTests];
}
