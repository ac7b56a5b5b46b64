// A team that submits a small sweep every week and a large one once, and then reads the results.
import type { Runs } from "../../../src/frameworks/jobs/api/runs.ts";
import { between, chance } from "../../../src/kernel/random.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { WEEK_DAYS } from "./calendar.ts";
import { runOf } from "./definitions.ts";
import type { Site } from "./site.ts";

const check: Check = createCheck("results-are-kept");
const LARGE_SWEEP = { day: 80, runs: 1_100 };

export async function workInLab(site: Site): Promise<void> {
  if (site.day === LARGE_SWEEP.day) await sweep(site, LARGE_SWEEP.runs);
  else if (site.day % WEEK_DAYS === 2) await sweep(site, between(site.random, 3, 8));
}

async function sweep(site: Site, count: number): Promise<void> {
  const submit = (cmd: string, after: readonly string[] = []) =>
    site.send<{ id: string }>("POST", "/v1/runs", { name: `lab.sweep-${site.day}`, run: runOf(cmd), after });
  const first = await submit("true");
  const rest = await Promise.all(
    Array.from({ length: count - 1 }, () => submit(chance(site.random, 0.1) ? "false" : "true")),
  );
  await site.finishWork();
  const ids = [first, ...rest].map(({ id }) => id);
  const { errors } = await site.get<Runs>(`/v1/runs?id=${ids.join()}`);
  check(errors.length === 0, "the results of a sweep are missing", () => ({ errors: errors.slice(0, 3) }));
  await submit("true", [first.id]);
  site.count("a sweep");
}
