// Why an app or a pod that is being deployed does not have all its instances yet, in one sentence.
import type { Readable, WhyReport } from "../state/why.ts";
import { getJson } from "./api-client.ts";
import { leaderOf } from "./leader.ts";
import { waitingFor } from "./waiting-text.ts";

/** The masters know best what an offer would need. @param framework its id or name */
export async function missingFor(
  framework: string,
  { cpus, mem }: { readonly cpus: number; readonly mem: number },
  masters: readonly string[],
): Promise<string | undefined> {
  try {
    const leader = await leaderOf({ masters, deadlineMs: performance.now() });
    const query = new URLSearchParams({ subject: framework, wanted: `cpus:${cpus};mem:${mem}` });
    const [report] = (await getJson(`http://${leader}/tepui/v1/why?${query}`)) as Readable<WhyReport>[];
    return report === undefined ? undefined : waitingFor(report)?.text;
  } catch {
    return undefined;
  }
}
