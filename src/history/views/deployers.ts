// Finds the user who last deployed a service or job, in the marks of users' requests.
import type { Mark } from "../marks.ts";

/** Matches the output of `formatUserRequest`. */
const DEPLOYMENT = /^(.+) (changed service|rolled back|defined job) (\/\S+(?:, \/\S+)*)$/;

/**
 * @param newestFirst the marks of each log segment, from the newest segment to the oldest
 * @param workloads such as `service /shop/web` and `job /shop/report`
 * @returns the user of each workload that the log has a request for
 */
export async function findDeployers(
  newestFirst: AsyncIterable<readonly Mark[]>,
  workloads: readonly string[],
): Promise<Readonly<Record<string, string>>> {
  const missing = new Set(workloads.filter((each) => /^(service|job) /.test(each)));
  const deployers: Record<string, string> = {};
  for await (const marks of newestFirst) {
    for (const [workload, user] of marks.flatMap(deploymentsIn).reverse())
      if (missing.delete(workload)) deployers[workload] = user;
    if (missing.size === 0) break;
  }
  return deployers;
}

function deploymentsIn({ kind, text }: Mark): readonly (readonly [workload: string, user: string])[] {
  const [, requests] =
    kind === "deployment" || kind === "order" ? (/^(.*) \(via [^)]*\)$/.exec(text) ?? []) : [];
  return (requests?.split("; ") ?? []).flatMap((request) => {
    const [, user = "", action, paths] = DEPLOYMENT.exec(request) ?? [];
    const workloadKind = action === "defined job" ? "job" : "service";
    return (paths?.split(", ") ?? []).map((path) => [`${workloadKind} ${path}`, user] as const);
  });
}
