// Runs a health check once, as an exec.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Container, HealthResult } from "../model.ts";
import type { Exec, ExecProcess } from "../streams/model.ts";
import { DOCKER_HEALTH_OUTPUT_BYTES_MAX, DOCKER_HEALTH_START_TIMEOUT_MS } from "./limits.ts";
import { type Check, formatGoDuration } from "./rules.ts";

/** Docker's exit code for a check that timed out or could not start. */
const NO_EXIT_CODE = -1;

/** Returns undefined if the agent is unavailable, which says nothing about the container's health. */
export async function probe(
  engine: Engine,
  container: Container,
  check: Check,
  stopped: AbortSignal,
): Promise<HealthResult | undefined> {
  const { clock, execs } = engine;
  const start = clock.wallMs();
  const result = (exitCode: number, output: string): HealthResult => ({
    start,
    end: clock.wallMs(),
    exitCode,
    output,
  });
  const timedOut = new AbortController();
  let timer = clock.after(DOCKER_HEALTH_START_TIMEOUT_MS, () => timedOut.abort());
  let exec: Exec | undefined;
  try {
    exec = execs.create(container, { argv: check.argv, hasStdout: true, hasStderr: true });
    const process = await execs.start(exec, container, {
      signal: AbortSignal.any([stopped, timedOut.signal]),
    });
    timer.cancel();
    timer = clock.after(check.timeoutMs, () => timedOut.abort());
    const { output, isComplete } = await collectOutput(process);
    if (isComplete) return result(await process.exitCode, output);
    if (!timedOut.signal.aborted) return undefined;
    const message = `Health check exceeded timeout (${formatGoDuration(check.timeoutMs)})`;
    return result(NO_EXIT_CODE, output === "" ? message : `${message}: ${output}`);
  } catch (error) {
    const isRefusal = error instanceof EngineError && (error.status === 400 || error.status === 403);
    return isRefusal ? result(NO_EXIT_CODE, errorMessage(error)) : undefined;
  } finally {
    timer.cancel();
    if (exec !== undefined) execs.forget(exec);
  }
}

async function collectOutput(
  process: ExecProcess,
): Promise<{ readonly output: string; readonly isComplete: boolean }> {
  let collected = Buffer.alloc(0);
  let isComplete = true;
  try {
    for await (const { bytes } of process.output) {
      if (collected.length <= DOCKER_HEALTH_OUTPUT_BYTES_MAX) collected = Buffer.concat([collected, bytes]);
    }
  } catch {
    isComplete = false;
  }
  const ellipsis = collected.length > DOCKER_HEALTH_OUTPUT_BYTES_MAX ? "..." : "";
  return { output: collected.toString("utf8", 0, DOCKER_HEALTH_OUTPUT_BYTES_MAX) + ellipsis, isComplete };
}
