// The part of a support bundle that is not the log: versions, and the output of `tepui doctor`.
import type { ProcessVersion } from "../../contract/calls/upgrade.ts";
import type { Check } from "../doctor/finding.ts";
import type { DoctorReport } from "../doctor/problems.ts";
import { readBundleFile } from "../log-tools/log-dir.ts";
import type { Hide } from "./redaction/placeholders.ts";
import { allow, text } from "./redaction/rules.ts";

export interface BundleReport {
  readonly createdAt: string;
  /** The program that created the bundle. */
  readonly program: Readonly<Record<"tepui" | "node" | "system", string>>;
  readonly log: Readonly<Record<"first" | "last" | "format", number>>;
  /** From the running cluster, or else the agents in the log. */
  readonly processes: readonly ProcessVersion[];
  /** Absent if the source was a file. */
  readonly doctor?: DoctorReport;
}

/** The other checks may quote a status message, a backup repository or a settings file. */
const KEPT_CHECKS: ReadonlySet<unknown> = new Set<Check>([
  ...([
    "cgroups",
    "containerd",
    "launch",
    "cni",
    "apparmor",
    "kernel",
    "volumes",
    "network",
    "ports",
    "firewall",
    "clock",
    "disk",
  ] as const),
  ...(["certificates", "store-keys", "reachability", "masters", "tls", "auth", "quorum", "agents"] as const),
  ...(["services", "limits", "versions"] as const),
]);

const doctorRule = allow("findings scope check status fix commands problems kind severity view id", {
  message: text((message, hide, { check, status }) =>
    status === "ok" || KEPT_CHECKS.has(check) ? message : hide(message),
  ),
});

export function redactDoctor(report: DoctorReport, hide: Hide): DoctorReport {
  return doctorRule(report, hide, {}) as DoctorReport;
}

/** Undefined if the log is not that of a support bundle. */
export async function readReport(dataDirectory: string): Promise<BundleReport | undefined> {
  const json = await readBundleFile(dataDirectory);
  return json === undefined ? undefined : JSON.parse(json);
}
