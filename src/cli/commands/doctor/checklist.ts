// The checks of `tepui doctor --production`. docs/guides/production.md has one item for each.
import type { Check, Finding } from "../../../host/doctor/finding.ts";

export const CHECKLIST = [
  "masters",
  "quorum",
  "services",
  "agents",
  "tls",
  "auth",
  "certificates",
  "store-keys",
  "backups",
  "volumes",
  "containerd",
  "limits",
] as const satisfies readonly Check[];

/** An item of the checklist fails unless its check has run and passed. An ignored item keeps its findings' status. */
export function enforceChecklist(
  findings: readonly Finding[],
  ignored: readonly string[],
): readonly Finding[] {
  const required = new Set<Check>(CHECKLIST.filter((check) => !ignored.includes(check)));
  // A large cluster must be able to pass, although only some of its agents are probed.
  const passes = ({ check, status }: Finding) =>
    status === "ok" || (check === "agents" && status === "skipped");
  return findings.map((each) =>
    required.has(each.check) && !passes(each) ? { ...each, status: "failure" } : each,
  );
}
