// The result of one check of `tepui doctor`.

export type Check =
  | "settings"
  | "cgroups"
  | "containerd"
  | "launch"
  | "cni"
  | "apparmor"
  | "kernel"
  | "volumes"
  | "network"
  | "ports"
  | "firewall"
  | "clock"
  | "disk"
  | "certificates"
  | "store-keys"
  | "reachability"
  | "masters"
  | "tls"
  | "auth"
  | "quorum"
  | "agents"
  | "services"
  | "limits"
  | "problems"
  | "backups"
  | "versions";

/** `skipped`: the check could not run, so it says nothing about the host or the cluster. */
export type Status = "ok" | "warning" | "failure" | "skipped";

export interface Finding {
  readonly check: Check;
  readonly status: Status;
  readonly message: string;
  /** What the operator should do. */
  readonly fix?: string;
  /** Shell commands that carry out the fix. */
  readonly commands?: readonly string[];
}

export type Remedy = Pick<Finding, "fix" | "commands">;

export function finding(check: Check, status: Status, message: string, remedy: Remedy = {}): Finding {
  return { check, status, message, ...remedy };
}

export function needsRoot(check: Check, what: string): Finding {
  return finding(check, "skipped", `${what} requires root`, { fix: "Run tepui doctor again with sudo." });
}

/** Returns the findings, or one `ok` finding if there are none. */
export function orOk(findings: readonly Finding[], check: Check, message: string): readonly Finding[] {
  return findings.length > 0 ? findings : [finding(check, "ok", message)];
}

/** Joins names for a message, and truncates a long list. */
export function listNames(names: readonly string[]): string {
  const more = names.length - LISTED_NAMES_MAX;
  return more > 0 ? `${names.slice(0, LISTED_NAMES_MAX).join(", ")} and ${more} more` : names.join(", ");
}

const LISTED_NAMES_MAX = 6;

/** Empty if there are no names. */
export function warnOfNames(
  check: Check,
  problem: string,
  names: readonly string[],
  fix: string,
): readonly Finding[] {
  return names.length === 0 ? [] : [finding(check, "warning", `${problem}: ${listNames(names)}`, { fix })];
}
