// Runs `tepui doctor --json` on a simulated machine.

import { expect } from "vitest";
import type { Finding } from "../../../src/host/doctor/finding.ts";
import type { ListedProblem } from "../../../src/host/doctor/problems.ts";
import type { Environment, Machine } from "../../machines/machine.ts";

export interface Report {
  readonly findings: readonly Finding[];
  /** The warnings and failures, as `status check: message`. */
  readonly problems: readonly string[];
  /** The cluster's problem list, if it could be read. */
  readonly problemList: readonly ListedProblem[] | undefined;
  /** The names of the checks that were skipped. */
  readonly skipped: readonly string[];
}

/** Also asserts that the exit code is 1 exactly if a check failed. */
export async function doctor(
  machine: Machine,
  command = "tepui doctor",
  env: Environment = {},
): Promise<Report> {
  const { code, stdout, stderr } = await machine.shell(`${command} --json`, { env });
  expect(stderr).toBe("");
  const report = parseReport(stdout);
  expect(code).toBe(report.findings.some(({ status }) => status === "failure") ? 1 : 0);
  return report;
}

export function parseReport(json: string): Report {
  const { findings, problems } = JSON.parse(json) as Pick<Report, "findings"> & {
    problems?: ListedProblem[];
  };
  // The machines share the disk of the test, which may be busy or nearly full.
  const isTestDisk = ({ check, status, message }: Finding) =>
    check === "disk" && status === "warning" && !/\/run\/|deleted history/.test(message);
  return {
    findings,
    problemList: problems,
    problems: findings
      .filter((each) => ["warning", "failure"].includes(each.status) && !isTestDisk(each))
      .map(({ status, check, message }) => `${status} ${check}: ${message}`),
    skipped: [...new Set(findings.filter(({ status }) => status === "skipped").map(({ check }) => check))],
  };
}
