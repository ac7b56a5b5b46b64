// Checks that an agent can enforce the resource limits of tasks.
import { checkLimits } from "../../agents/runtimes/cgroups/placement.ts";
import { type Finding, finding, needsRoot, type Status } from "./finding.ts";
import { isRoot } from "./programs.ts";

export async function checkCgroups(severity: Status): Promise<readonly Finding[]> {
  // The result applies to the calling user, and agents run as root.
  if (!isRoot()) return [needsRoot("cgroups", "checking the cgroups")];
  const { version, missing, reason } = await checkLimits();
  if (reason === null && missing.length === 0)
    return [finding("cgroups", "ok", `cgroup v${version} can limit CPU, memory and processes`)];
  const message = `the agent cannot enforce the limits of tasks${missing.length === 0 ? "" : ` (${missing.join(", ")})`}`;
  return [finding("cgroups", severity, message, reason === null ? {} : { fix: reason })];
}
