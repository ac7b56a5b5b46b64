// Reads the leader's problem list.
import { setTimeout as sleep } from "node:timers/promises";
import { FRAMEWORK_DOWN_MS } from "../../explain/problems/limits.ts";
import type { Problem } from "../../explain/problems/problem.ts";
import type { HistoryViews } from "../../history/index.ts";
import { ok, type Result } from "../../kernel/result.ts";

const POLL_MS = 500;

/** Waits until the built-in frameworks that have just disconnected are either back or count as down. */
export async function readProblemList(
  read: (path: string) => Promise<Result<string, string>>,
): Promise<Result<readonly Problem[], string>> {
  const start = performance.now();
  let logTime = 0;
  for (;;) {
    const waitedMs = Math.floor(performance.now() - start);
    // This machine's clock may be behind the leader's.
    const body = await read(`/tepui/v1/history/problems?now=${Math.max(Date.now(), logTime + waitedMs)}`);
    if (!body.ok) return body;
    const { time, problems, reconnecting } = JSON.parse(body.value) as HistoryViews["problems"];
    if (reconnecting.length === 0 || waitedMs > FRAMEWORK_DOWN_MS) return ok(problems);
    logTime ||= time;
    await sleep(POLL_MS);
  }
}
