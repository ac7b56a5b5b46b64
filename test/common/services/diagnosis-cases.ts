// Services that cannot run, each for one cause, and what the CLI must say about them.
import { expect } from "vitest";

/** Name, definition, the cause's label and its text. */
export type DiagnosisCase = readonly [string, object, string, RegExp];

export const PORT = { portDefinitions: [{ port: 0, name: "http" }] };
export const HEALTH = { protocol: "HTTP", path: "/missing", gracePeriodSeconds: 0, intervalSeconds: 1 };
export const SLOW = { backoffSeconds: 300 };

export const COMMON_CASES: readonly DiagnosisCase[] = [
  ["done", { cmd: "true", ...SLOW }, "crash loop", /status 0/],
  [
    "killed",
    { ...PORT, healthChecks: [{ ...HEALTH, intervalSeconds: 3, maxConsecutiveFailures: 1 }] },
    "unhealthy",
    /ECONNREFUSED.*\d+ restart/,
  ],
  [
    "unready",
    { ...PORT, readinessChecks: [{ path: "/ready", portName: "http" }] },
    "not ready",
    /HTTP \/ready/,
  ],
  [
    "small/quota",
    { role: "small", cpus: 0.2, instances: 3 },
    "quota",
    /role small uses 0.2 of its limit of 0.3 CPUs/,
  ],
  [
    "secret",
    { env: { A: { secret: "a" } }, secrets: { a: { source: "absent" } }, ...SLOW },
    "launch failed",
    /absent/,
  ],
  ["rack", { constraints: [["rack", "IS", "r9"]] }, "constraint", /no agent satisfies rack IS r9/],
  [
    "port",
    { portDefinitions: [{ port: 81 }], requirePorts: true },
    "port unavailable",
    /no agent offers port 81/,
  ],
  [
    "network",
    { networks: [{ name: "cluster" }] },
    "network unavailable",
    /no agent can join the network cluster/,
  ],
  ["huge", { cpus: 50 }, "insufficient resources", /no agent has 50 CPUs \(the largest has 4\)/],
];

/** @param cli returns the standard output */
export async function expectCauseInCli(
  cli: (...args: readonly string[]) => Promise<string>,
  dataDirectory: string,
  { name, label, text }: { readonly name: string; readonly label: string; readonly text: RegExp },
): Promise<void> {
  const at = new Date().toISOString();
  const outputs = await Promise.all([
    cli("why", name),
    cli("why", name, "--at", at),
    cli("service", "show", name),
    cli("debug", dataDirectory, "--at", at, "why", name),
  ]);
  for (const output of outputs) {
    const causes = output.split("\n").filter((line) => /^ {2}[a-z][a-z ]*: /.test(line));
    expect(causes, output).toEqual([expect.stringMatching(text)]);
    expect(causes[0]).toContain(`  ${label}: `);
  }
  expect(await cli("service", "ls", name)).toMatch(new RegExp(`Z +${label}$`, "m"));
}
