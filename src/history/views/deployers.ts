// Finds the user who last deployed a service or job, in the marks of users' requests.
import type { Mark } from "../timeline/model.ts";

/**
 * @param newestFirst the marks of each log segment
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
    for (const mark of marks) {
      if (mark.by === undefined || !isDeployment(mark)) continue;
      const workload = `${mark.subject.type} /${mark.subject.name}`;
      if (missing.delete(workload)) deployers[workload] = mark.by;
    }
    if (missing.size === 0) break;
  }
  return deployers;
}

function isDeployment({ change }: Mark): boolean {
  return change !== undefined && change.kind !== "deletion";
}
