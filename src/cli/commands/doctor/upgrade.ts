// Reports an upgrade that only lacks its finalization.
import { readsFormat } from "../../../contract/calls/upgrade.ts";
import { type Finding, finding } from "../../../host/doctor/finding.ts";
import type { Result } from "../../../kernel/result.ts";
import { FORMAT_VERSION } from "../../../state/format.ts";
import type { ClusterVersions } from "../upgrade/versions.ts";

export function checkFinalization(versions: Result<ClusterVersions, string>): readonly Finding[] {
  if (!versions.ok) return [finding("versions", "skipped", `cannot list all processes: ${versions.error}`)];
  const { format, processes } = versions.value;
  if (!processes.every(({ version }) => readsFormat(version, Math.max(format + 1, FORMAT_VERSION))))
    return [];
  return [
    finding(
      "versions",
      "warning",
      `the upgrade is not finalized: the cluster still writes log format ${format}`,
      {
        fix: "Finalize it when you no longer want to roll back.",
        commands: ["tepui upgrade finalize"],
      },
    ),
  ];
}
