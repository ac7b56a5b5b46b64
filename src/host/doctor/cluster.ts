// Evaluates what the masters and agents of a cluster report.
import type { ProcessVersion } from "../../contract/calls/upgrade.ts";
import type { ProbeResult } from "../../http/reachability.ts";
import type { Result } from "../../kernel/result.ts";
import { checkValidity, expiryFinding, RENEW, ROTATE_CA } from "./certificates.ts";
import { checkSkew } from "./clock.ts";
import { checkFreeSpace, checkSyncTime } from "./disk.ts";
import { type Check, type Finding, finding, listNames, orOk } from "./finding.ts";
import { type ApiProbe, type FailedConnection, tlsFinding, unreachableFinding } from "./probe.ts";

/** What one master or agent responded. The errors are the reasons why it did not. */
export interface ProcessReport {
  /** Such as "master m1" or "agent host-7". */
  readonly name: string;
  readonly kind: "master" | "agent";
  readonly address: string;
  readonly raftAddress: string | null;
  readonly probe: ApiProbe;
  /** In the Prometheus text format. */
  readonly metrics: Result<string, string>;
  readonly connections: Result<readonly ProbeResult[], string>;
  /** From a master's status, which needs no permission. */
  readonly version?: string | undefined;
  readonly expiries?:
    | readonly { readonly what: string; readonly name: string; readonly at: number }[]
    | undefined;
}

/** @param listed also has the processes without a report: services, the ingress, and agents that were not probed */
export function checkProcesses(
  reports: readonly ProcessReport[],
  nowMs: number,
  listed: readonly ProcessVersion[] = [],
): readonly Finding[] {
  const clocks = reports.flatMap(({ name, probe }) =>
    probe.kind === "up" && probe.offset !== null ? { name, ...probe.offset } : [],
  );
  return [
    ...checkVersions(reports, listed),
    ...checkReachability(reports),
    ...checkSkew(clocks),
    ...checkServedCertificates(reports, nowMs),
    ...checkDisks(reports),
  ];
}

/** One finding per reason. */
function skipped(
  check: Check,
  what: string,
  reports: readonly ProcessReport[],
  key: "metrics" | "connections",
) {
  const reasons = reports.flatMap(({ name, [key]: result }) =>
    result.ok ? [] : { name, reason: result.error },
  );
  return [...Map.groupBy(reasons, ({ reason }) => reason)].map(([reason, group]) =>
    finding(check, "skipped", `${what} ${listNames(group.map(({ name }) => name))}: ${reason}`),
  );
}

function checkVersions(
  reports: readonly ProcessReport[],
  listed: readonly ProcessVersion[],
): readonly Finding[] {
  const versionOf = ({ version, metrics }: ProcessReport) =>
    version ??
    (metrics.ok ? /^tepui_(?:agent|master)_info\{.*version="([^"]*)"/m.exec(metrics.value)?.[1] : undefined);
  const known = [
    ...reports.map((report) => ({ name: report.name, version: versionOf(report) })),
    // The leader's record of an agent that has just restarted is outdated.
    ...listed
      .map(({ kind, name, version }) => ({ name: `${kind} ${name}`, version }))
      .filter(
        ({ name }) => !reports.some((report) => report.name === name && versionOf(report) !== undefined),
      ),
  ].filter(({ version }) => version != null);
  const versions = [...Map.groupBy(known, ({ version }) => version)].map(
    ([version, group]) => `${version} on ${listNames([...new Set(group.map(({ name }) => name))])}`,
  );
  const unread = reports.filter((report) => !known.some(({ name }) => name === report.name));
  const unknown = skipped("versions", "cannot read the version of", unread, "metrics");
  if (versions.length < 2)
    return [...versions.map((text) => finding("versions", "ok", `version ${text}`)), ...unknown];
  const fix = "Finish the upgrade; tepui upgrade check lists the steps.";
  return [finding("versions", "warning", `the versions differ: ${versions.join("; ")}`, { fix }), ...unknown];
}

function checkReachability(reports: readonly ProcessReport[]): readonly Finding[] {
  const failed = reports.flatMap(({ name, address, probe, connections }) => [
    ...(probe.kind === "unreachable" ? [{ source: "this machine", address, error: probe.error }] : []),
    ...(connections.ok ? connections.value : []).flatMap((each) =>
      each.error === null ? [] : { source: name, address: each.address, error: each.error },
    ),
  ]);
  const problems = [...Map.groupBy(failed, ({ address, error }) => `${address} ${error}`).values()].flatMap(
    (group) =>
      group
        .slice(0, 1)
        .map(({ address, error }) =>
          connectionFinding(reports, { address, error, sources: group.map(({ source }) => source) }),
        ),
  );
  const untested = skipped("reachability", "cannot test the connections from", reports, "connections");
  const message = `this machine can connect to ${reports.length} masters and agents${untested.length === 0 ? ", and they can connect to each other" : ""}`;
  return [...orOk(problems, "reachability", message), ...untested];
}

function connectionFinding(
  reports: readonly ProcessReport[],
  failed: Omit<FailedConnection, "target">,
): Finding {
  const owner = reports.find(({ address, raftAddress }) => [address, raftAddress].includes(failed.address));
  // An agent's settings may name a master differently, or still list one that was removed.
  if (owner === undefined) {
    const { fix, ...found } = unreachableFinding({ ...failed, target: "a configured master" }, "warning");
    const ifRemoved =
      'If that master was removed, delete it from "master" in agent.json and restart the agent.';
    return { ...found, fix: `No member of the cluster has that address. ${ifRemoved} Otherwise: ${fix}` };
  }
  const target = `the ${owner.address === failed.address ? "API" : "Raft port"} of ${owner.name}`;
  // A client needs agents only for logs, exec and top, and may be outside their network on purpose.
  const isOptional = owner.kind === "agent" && failed.sources.every((source) => source === "this machine");
  return unreachableFinding({ ...failed, target }, isOptional ? "warning" : "failure");
}

function checkServedCertificates(reports: readonly ProcessReport[], nowMs: number): readonly Finding[] {
  const findings = reports.flatMap(({ name, address, probe, expiries = [] }) => [
    ...(probe.kind === "tls-error" ? [tlsFinding(`${name} at ${address}`, probe)] : []),
    ...(probe.kind === "up" && probe.certificate !== null
      ? checkValidity(`the certificate of ${name}`, probe.certificate, nowMs)
      : []),
    // The probe has seen the current --tls-cert, whereas the status may be a minute old.
    ...expiries
      .filter(({ what }) => what !== "--tls-cert")
      .map(({ what, name: holder, at }) =>
        what === "token"
          ? expiryFinding(`the token of ${holder}`, at, nowMs, {
              fix: "Replace it: see tepui tokens create. Then revoke it, which ends this warning.",
            })
          : expiryFinding(
              `${what} ${holder}, reported by ${name},`,
              at,
              nowMs,
              what.endsWith("-ca") ? ROTATE_CA : RENEW,
            ),
      ),
  ]);
  const count = reports.filter(({ probe }) => probe.kind === "up" && probe.certificate !== null).length;
  if (count === 0 && !reports.some(({ probe }) => probe.kind === "up")) return findings;
  return orOk(
    findings,
    "certificates",
    count === 0 ? "the cluster does not use TLS" : `${count} server certificates are valid`,
  );
}

function checkDisks(reports: readonly ProcessReport[]): readonly Finding[] {
  const results = reports.flatMap(({ name, metrics }) =>
    metrics.ok ? checkDiskMetrics(name, metrics.value) : [],
  );
  const problems = results.filter(({ status }) => status !== "ok");
  return [
    ...(results.length === 0
      ? []
      : orOk(problems, "disk", "the disks have free space, and the masters' logs sync quickly")),
    ...skipped("disk", "cannot read the metrics of", reports, "metrics"),
  ];
}

function checkDiskMetrics(name: string, metrics: string): readonly Finding[] {
  const gauge = (metric: string) => Number(new RegExp(`^${metric} (\\S+)$`, "m").exec(metrics)?.[1]);
  const inodes = { total: gauge("tepui_disk_inodes"), free: gauge("tepui_disk_free_inodes") };
  const space = {
    freeBytes: gauge("tepui_disk_free_bytes"),
    sizeBytes: gauge("tepui_disk_size_bytes"),
    ...(inodes.total > 0 && { inodes }),
  };
  const free = Number.isNaN(space.freeBytes)
    ? finding("disk", "skipped", `${name} does not report its free space`)
    : checkFreeSpace(`the disk of ${name}`, space);
  const half = gauge("tepui_log_append_seconds_count") / 2;
  if (Number.isNaN(half)) return [free];
  // The buckets are cumulative. The median lies above the last one that holds less than half of the appends.
  const buckets = [...metrics.matchAll(/^tepui_log_append_seconds_bucket\{le="([\d.e-]+)"\} (\S+)$/gm)];
  const medianMs = Number(buckets.findLast(([, , count]) => Number(count) < half)?.[1] ?? 0) * 1_000;
  return [
    free,
    checkSyncTime(`most log appends of ${name} since its start took over ${medianMs} ms to sync`, medianMs),
  ];
}
