// Evaluates the cluster's problem list and the masters' backups and archives.

import type { BackupStatus } from "../../contract/metrics/backup-status.ts";
import type { Problem } from "../../explain/problems/problem.ts";
import type { ArchiveHealth } from "../../log/index.ts";
import type { Check, Remedy } from "./finding.ts";
import { type Finding, finding, listNames, orOk } from "./finding.ts";

/** The log does not have the state of the backups, so their problems come from the masters' statuses. */
export type ListedProblem = Omit<Problem, "kind"> & {
  readonly kind: Problem["kind"] | "backup-failed" | "backup-stale";
};

export interface DoctorReport {
  readonly findings: readonly (Finding & { readonly scope: "host" | "cluster" })[];
  /** Undefined if the list was not read. */
  readonly problems: readonly ListedProblem[] | undefined;
}

export interface MasterBackups {
  readonly self: string;
  /** Null if the master has no backup directory. */
  readonly backup?: BackupStatus | null;
}

/** Other checks report these, with their fixes. */
const CHECKED_ELSEWHERE: ReadonlySet<string> = new Set([
  ...["scheduler-down", "agent-unreachable", "agent-disconnected"],
  ...["disk-full", "disk-low", "expiry", "store-key-missing"],
]);

const START_SERVICES: Remedy = {
  fix: "Start tepui services on the masters' machines. If it is running, its log has the cause.",
  commands: ["sudo systemctl start tepui-services", "sudo journalctl -u tepui-services"],
};

/** A failing workload is only a warning, because the cluster itself works. */
export function checkProblems(problems: readonly Problem[]): readonly Finding[] {
  const down = problems
    .filter(({ kind }) => kind === "scheduler-down")
    .map((each) => toFinding("services", each, START_SERVICES));
  const others = problems
    .filter(({ kind }) => !CHECKED_ELSEWHERE.has(kind))
    .map((each) => toFinding("problems", { ...each, severity: "warning" }));
  return [
    ...orOk(down, "services", "no built-in framework is down"),
    ...orOk(others, "problems", "no service or job is failing"),
  ];
}

export function backupProblems(masters: readonly MasterBackups[]): readonly ListedProblem[] {
  return masters.flatMap(({ self: id, backup }): readonly ListedProblem[] => {
    if (backup == null || (backup.error === null && !backup.isStale)) return [];
    const subject = { view: "masters", id };
    if (!backup.isStale) {
      const text = `The last backup of master ${id} failed: ${backup.error}.`;
      return [{ kind: "backup-failed", severity: "warning", text, ...subject }];
    }
    const age = backup.newest === null ? "" : ` for ${formatAge(backup.newest.ageMs)}`;
    const text = `Master ${id} has written no backup${age}${backup.error === null ? "" : `: ${backup.error}`}.`;
    return [{ kind: "backup-stale", severity: "critical", text, ...subject }];
  });
}

export function checkBackups(masters: readonly MasterBackups[]): readonly Finding[] {
  const scheduled = masters.filter(({ backup }) => backup != null);
  if (scheduled.length === 0) return masters.some(({ backup }) => backup === null) ? [UNSCHEDULED] : [];
  const fix =
    "Check the free space and the owner of its backup-dir, and that it has a leader. It retries by itself.";
  const problems = backupProblems(masters).map((each) => toFinding("backups", each, { fix }));
  const names = listNames(scheduled.map(({ self }) => self));
  return orOk(problems, "backups", `backups are on schedule on ${names}`);
}

export function checkArchives(
  masters: readonly { readonly self: string; readonly archive?: ArchiveHealth | null }[],
): readonly Finding[] {
  return masters.flatMap(({ self, archive }) => {
    if (archive?.gapUntilMs === undefined) return [];
    const message = `master ${self} has deleted history and audit records from before ${new Date(archive.gapUntilMs).toISOString()}, because its disk was nearly full or failing`;
    return finding("disk", "warning", message, {
      fix: "Another master may still have them. Make room on this one, and then acknowledge the gap on its machine.",
      commands: ["sudo tepui log acknowledge-gap /var/lib/tepui/master"],
    });
  });
}

const UNSCHEDULED = finding("backups", "warning", "no master has scheduled backups", {
  fix: 'On each master in turn, create the directory, add "backup-dir": "/var/lib/tepui/backups" to master.json, and restart it.',
  commands: ["sudo install -d -m 0700 -o tepui-master /var/lib/tepui/backups"],
});

function toFinding(check: Check, { severity, text }: ListedProblem, remedy?: Remedy): Finding {
  const message = text.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase()).replace(/\.$/, "");
  return finding(check, severity === "critical" ? "failure" : "warning", message, remedy);
}

function formatAge(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`;
}
