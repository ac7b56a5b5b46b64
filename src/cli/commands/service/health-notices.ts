// Applying an unchanged definition starts no deployment, so its success says nothing about the service's health.
import type { DiagnosisReport } from "../../../explain/causes/format.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import type { ServicesClient } from "../../client/services.ts";
import { fetchProgress, versionsOf } from "./progress.ts";

interface HealthNotice {
  readonly text: string;
  /** No instance serves, although some should. */
  readonly isDown: boolean;
}

/**
 * Returns a notice for each service that is not fully running and healthy.
 * @param diagnoses they reveal crash loops and absent agents, whose tasks the scheduler may report as running
 */
export async function healthNotices(
  client: ServicesClient,
  specs: readonly RunSpec[],
  diagnoses: readonly DiagnosisReport[],
): Promise<readonly HealthNotice[]> {
  const byName = new Map(diagnoses.filter(({ kind }) => kind === "service").map((each) => [each.name, each]));
  const notices: HealthNotice[] = [];
  // A failed read must not fail a command that has already succeeded.
  const all = await fetchProgress(client, versionsOf(specs)).catch(() => undefined);
  for (const { kind, definition } of specs) {
    const { id } = definition;
    const progress = all?.get(id);
    if (progress === undefined) continue;
    const { running = progress.done, causes = [], wanted = progress.total } = byName.get(id) ?? {};
    if (progress.done === progress.total && causes.length === 0) continue;
    const count = `${Math.min(progress.done, running)} of ${progress.total} instances ready`;
    const restart = kind === "app" ? `, or restart it with tepui service restart ${id}` : "";
    const text = `${id} is unchanged but not healthy (${count}); see tepui why ${id}${restart}`;
    // Count restarts too, because instances without a check look ready between their crashes.
    const keepsCrashing = causes.some(
      (each) => each.kind === "crash-loop" && each.restarts >= progress.total,
    );
    const isEmpty = wanted !== 0 && causes.length > 0 && Math.min(progress.done, running) === 0;
    const crashing = `${id} is unchanged but keeps crashing; see tepui why ${id}, or return to an earlier version with tepui service rollback ${id}`;
    notices.push({ text: keepsCrashing ? crashing : text, isDown: keepsCrashing || isEmpty });
  }
  return notices;
}
