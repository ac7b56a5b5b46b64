// Renders apps with the additional fields that `embed` selects.

import { renderAppDefinition } from "../../definitions/index.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import type { ServicesState } from "../../model.ts";
import { backendsOf } from "./backends.ts";
import { deploymentsBySpec, readinessOf } from "./deployments.ts";
import { renderImageDigests } from "./specs.ts";
import { taskCountsOf, taskStatsOf } from "./statistics.ts";
import { renderAppTasks, renderFailure } from "./tasks.ts";

export type AppPart =
  | "counts"
  | "deployments"
  | "readiness"
  | "backends"
  | "imageDigests"
  | "tasks"
  | "lastTaskFailure"
  | "taskStats";

/** `failures` is a deprecated alias for three parts. */
const PARTS: Readonly<Record<string, readonly AppPart[]>> = {
  tasks: ["tasks", "deployments"],
  failures: ["tasks", "lastTaskFailure", "deployments"],
  deployments: ["deployments"],
  readiness: ["readiness"],
  lastTaskFailure: ["lastTaskFailure"],
  counts: ["counts"],
  backends: ["backends"],
  imageDigests: ["imageDigests"],
  taskStats: ["taskStats"],
};

/** Unknown values are ignored, as in Marathon. */
export function appParts(embeds: readonly string[], always: readonly AppPart[] = []): ReadonlySet<AppPart> {
  const requested = embeds.flatMap((embed) => PARTS[embed.replace(/^(group\.apps|apps|app)\./, "")] ?? []);
  return new Set([...always, ...requested]);
}

/** Renders many apps from one state snapshot, and shares derived data between them. */
export class AppRenderer {
  readonly #state: ServicesState;
  readonly #nowMs: number;
  #deployments: ReturnType<typeof deploymentsBySpec> | null = null;

  constructor(state: ServicesState, nowMs: number) {
    this.#state = state;
    this.#nowMs = nowMs;
  }

  render(app: AppDefinition, parts: ReadonlySet<AppPart>) {
    const state = this.#state;
    const failure = state.lastFailures.get(app.id);
    return {
      ...renderAppDefinition(app),
      ...(parts.has("counts") ? this.#counts(app) : {}),
      ...(parts.has("deployments") ? { deployments: this.#deploymentsOf(app) } : {}),
      ...(parts.has("readiness") ? { readinessCheckResults: this.#readiness(app) } : {}),
      ...(parts.has("backends") ? { backends: backendsOf(state, app) } : {}),
      ...(parts.has("imageDigests") ? renderImageDigests(state, app) : {}),
      ...(parts.has("tasks") ? { tasks: renderAppTasks(state, app.id) } : {}),
      ...(parts.has("lastTaskFailure") && failure !== undefined
        ? { lastTaskFailure: renderFailure(app.id, failure) }
        : {}),
      ...(parts.has("taskStats") ? { tasksStats: taskStatsOf(state, app, this.#nowMs) } : {}),
    };
  }

  #counts({ id }: AppDefinition) {
    const { staged, running, healthy, unhealthy } = taskCountsOf(this.#state, id);
    return { tasksStaged: staged, tasksRunning: running, tasksHealthy: healthy, tasksUnhealthy: unhealthy };
  }

  #deploymentsOf({ id }: AppDefinition) {
    this.#deployments ??= deploymentsBySpec(this.#state);
    return (this.#deployments.get(id) ?? []).map((deploymentId) => ({ id: deploymentId }));
  }

  /** Readiness results are reported only during a deployment. */
  #readiness(app: AppDefinition): readonly object[] {
    return this.#deploymentsOf(app).length === 0 ? [] : readinessOf(this.#state, app.id);
  }
}
