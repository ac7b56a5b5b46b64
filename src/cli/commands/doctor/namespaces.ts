// Advises on limits that would keep one team's mistake within that team. No finding is a failure.
import { limitName, MAXIMUM_NAMES, maximumOf } from "../../../access/maxima.ts";
import type { NamespaceInfo } from "../../../contract/namespace-listing.ts";
import { type Finding, finding, listNames, orOk, warnOfNames } from "../../../host/doctor/finding.ts";
import { storeOvercommitment } from "../namespace/limit-notes.ts";

type Limited = Pick<NamespaceInfo, "name" | "policy" | "used">;

const DISK_FLAG = "enforce-container-disk-quota";
const NO_NAMESPACES = finding("limits", "warning", "the cluster has no namespaces", {
  fix: "Create one for each team, so that a team's mistake cannot affect the others.",
  commands: ["tepui namespace create NAME"],
});

/** @param agentFlags the body of each agent's `/flags`, by the agent's name */
export function checkNamespaceLimits(
  namespaces: readonly Limited[],
  agentFlags: ReadonlyMap<string, string>,
): readonly Finding[] {
  const overcommitment = storeOvercommitment(namespaces);
  const findings = [
    ...(namespaces.length === 0 ? [NO_NAMESPACES] : checkMissingLimits(namespaces)),
    ...(overcommitment === undefined ? [] : [finding("limits", "warning", overcommitment)]),
    ...checkDiskUse(namespaces),
    ...checkDiskEnforcement(agentFlags),
  ];
  return orOk(findings, "limits", `all namespaces have limits (${namespaces.length})`);
}

function checkMissingLimits(namespaces: readonly Limited[]): readonly Finding[] {
  const missingIn = ({ policy }: Limited) =>
    MAXIMUM_NAMES.filter((name) => maximumOf(policy.max, name) === undefined);
  const names = namespaces.filter((each) => missingIn(each).length > 0).map(({ name }) => name);
  if (names.length === 0) return [];
  const limits = [...new Set(namespaces.flatMap(missingIn))].map(limitName);
  return [
    finding("limits", "warning", `namespaces that lack limits (${listNames(limits)}): ${listNames(names)}`, {
      fix: "A mistake in one of them can affect the others. Check their usage with tepui namespace show, then add the limits.",
      commands: names.map((name) => `tepui namespace update ${name} --max defaults`),
    }),
  ];
}

function checkDiskUse(namespaces: readonly Limited[]): readonly Finding[] {
  const full = namespaces.filter(({ policy, used }) => (used?.disk ?? 0) > (policy.max?.disk ?? Infinity));
  return warnOfNames(
    "limits",
    "namespaces that exceed their limit disk on an agent, which stops their tasks that write",
    full.map(({ name }) => name),
    "Delete their data there, or raise the limit with tepui namespace update NAME --max disk=MB.",
  );
}

function checkDiskEnforcement(agentFlags: ReadonlyMap<string, string>): readonly Finding[] {
  const names = [...agentFlags].filter(([, body]) => !enforcesDisk(body)).map(([name]) => name);
  if (names.length === 0) return [];
  return [
    finding("limits", "warning", `agents that do not limit the disk usage of tasks: ${listNames(names)}`, {
      fix: `Set "${DISK_FLAG}": true in their settings and restart them. Tasks that use more than their disk are then stopped.`,
    }),
  ];
}

function enforcesDisk(body: string): boolean {
  const { flags } = JSON.parse(body) as { readonly flags: Readonly<Record<string, unknown>> };
  return String(flags[DISK_FLAG.replaceAll("-", "_")]) === "true";
}
