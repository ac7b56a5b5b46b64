// Applies services and jobs without a release and without a terminal. Simulations use it.
import type { Application } from "./application.ts";
import type { Removals, ServicesClient } from "./client.ts";
import { planJobs, sendJob } from "./job-plan.ts";
import { planServices, sendServices } from "./service-plan.ts";

/** Does not wait for the deployments. @throws Error if a definition is invalid or refused */
export async function applyParts(
  client: ServicesClient,
  { items, jobs }: Application,
  options: Removals & { readonly force?: boolean },
): Promise<void> {
  if (items.length > 0) {
    const { resolved, preview } = await planServices(client, items, options);
    if (preview.changes.length > 0) await sendServices(client, resolved, options);
  }
  if (jobs.length === 0) return;
  const { toSend } = await planJobs(client, jobs, await client.get("/v1/jobs"), options);
  for (const job of toSend) await sendJob(client, job, options);
}
