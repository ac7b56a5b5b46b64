// Collects the reports of a cluster's masters and agents with the user's credentials, and evaluates them.

import { X509Certificate } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { ReachabilityReport } from "../../../contract/calls/reachability.ts";
import type { Output } from "../../../contract/calls/route-request.ts";
import { checkValidity } from "../../../host/doctor/certificates.ts";
import { checkProcesses, type ProcessReport } from "../../../host/doctor/cluster.ts";
import { type Finding, finding, listNames, orOk } from "../../../host/doctor/finding.ts";
import { probeApi, tlsFinding, unreachableFinding } from "../../../host/doctor/probe.ts";
import { readProblemList } from "../../../host/doctor/problem-list.ts";
import {
  backupProblems,
  checkArchives,
  checkBackups,
  checkProblems,
  type ListedProblem,
} from "../../../host/doctor/problems.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { PROBED_AGENTS_MAX } from "../../../http/reachability.ts";
import { agentName } from "../../../kernel/agents/name.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { credentialsFor } from "../../client/agents.ts";
import { AccessDeniedError } from "../../client/http.ts";
import type { MasterStatus } from "../../client/master-status.ts";
import { fetchAnyStatus, fetchMemberStatus, UnverifiedError } from "../../client/masters.ts";
import type { AgentRow } from "../cluster/agent-calls.ts";
import { delayedRemovalsNotice } from "../cluster/delayed-removals.ts";
import { type ClusterVersions, fetchVersions } from "../upgrade/versions.ts";
import { checkCeph } from "./ceph.ts";
import { checkEncryption } from "./encryption.ts";
import { checkNamespaceLimits } from "./namespaces.ts";
import { checkProduction } from "./production.ts";
import { collectProduction } from "./production-report.ts";
import { checkQuorum } from "./quorum.ts";
import { CANNOT_CONNECT, read, readProcessFlags } from "./read.ts";
import { checkStoreKeys } from "./store-keys.ts";
import { checkTokenPrincipals } from "./tokens.ts";
import { checkFinalization } from "./upgrade.ts";

/** Long enough for an election that is in progress. */
const ELECTION_WAIT_MS = 2_000;

interface Agent extends AgentRow {
  /** `slave(1)@host:port` */
  readonly pid: string;
}

type Target = Pick<ProcessReport, "name" | "kind" | "address" | "raftAddress" | "version" | "expiries">;

export interface ClusterReport {
  readonly findings: readonly Finding[];
  /** The problem list, if it could be read. */
  readonly problems?: readonly ListedProblem[];
}

/** @param production also check the production checklist */
export async function checkCluster(
  masters: readonly string[],
  production?: { readonly standbys: readonly string[] },
): Promise<ClusterReport> {
  const { cert } = trustFromEnvironment() ?? {};
  const own =
    cert === undefined ? [] : checkValidity("your client certificate", new X509Certificate(cert), Date.now());
  const first = await fetchAnyStatus(masters).catch((error: Error) => error);
  if (first instanceof Error) return { findings: [...own, ...(await explainNoStatus(masters, first))] };
  const statuses = await fetchStatuses(first);
  const leader = statuses.find(({ ready }) => ready);
  const { members } = leader ?? first;
  const leaderApi = members.find(({ id }) => id === leader?.self)?.apiAddress;
  const listed =
    leaderApi === undefined
      ? err("no leader responds")
      : await readProblemList((path) => read(leaderApi, path));
  const agents = await listAgents(leaderApi);
  const query = agents.probed.map(({ id }) => `agent=${encodeURIComponent(id)}`).join("&");
  const reports = await Promise.all([
    ...members.map(({ id, apiAddress: address, raftAddress = null }) => {
      const { version, expiries } = statuses.find(({ self }) => self === id) ?? {};
      const target = {
        name: `master ${id}`,
        kind: "master",
        address,
        raftAddress,
        version,
        expiries,
      } as const;
      return collect(target, `/tepui/v1/reachability?${query}`);
    }),
    ...agents.probed.map((agent) => {
      const target = {
        name: `agent ${agentName(agent)}`,
        kind: "agent",
        address: agent.pid.replace(/^.*@/, ""),
        raftAddress: null,
      } as const;
      return collect(target, "/tepui/v1/agent/reachability");
    }),
  ]);
  const versions = await listVersions(leaderApi);
  const limits =
    leaderApi === undefined
      ? []
      : await adviseOnLimits(leaderApi, agents.probed, reports, production !== undefined);
  const ceph = leaderApi === undefined ? [] : await checkCeph((path) => read(leaderApi, path));
  const encryption = leaderApi === undefined ? [] : await checkEncryption((path) => read(leaderApi, path));
  const findings = [
    ...checkQuorum(members, statuses),
    ...agents.findings,
    ...encryption,
    ...(listed.ok
      ? checkProblems(listed.value)
      : [finding("problems", "skipped", `cannot read the problem list: ${listed.error}`)]),
    ...checkBackups(statuses),
    ...checkArchives(statuses),
    ...checkStoreKeys(
      await (leaderApi === undefined ? err("no leader responds") : read(leaderApi, "/tepui/v1/store-keys")),
    ),
    ...(ceph.some(({ check }) => check === "limits")
      ? limits.filter(({ status }) => status !== "ok")
      : limits),
    ...(leaderApi === undefined ? [] : checkTokenPrincipals(await read(leaderApi, "/tepui/v1/tokens"))),
    ...ceph,
    ...checkProcesses(reports, Date.now(), versions.ok ? versions.value.processes : []),
    ...checkFinalization(versions),
    ...own,
    // Without a leader, the quorum check has already failed.
    ...(production === undefined || leaderApi === undefined
      ? []
      : checkProduction({
          members,
          statuses,
          ...(await collectProduction(leaderApi, reports, production.standbys)),
        })),
  ];
  return listed.ok ? { findings, problems: [...listed.value, ...backupProblems(statuses)] } : { findings };
}

async function listVersions(leader: string | undefined): Promise<Result<ClusterVersions, string>> {
  if (leader === undefined) return err("no leader responds");
  const target = { masters: [leader], deadlineMs: performance.now() + ELECTION_WAIT_MS };
  return await fetchVersions(target).then(ok, (error: unknown) => err(errorMessage(error)));
}

/** Only the production checklist requires namespaces. */
async function adviseOnLimits(
  leader: string,
  agents: readonly Agent[],
  reports: readonly ProcessReport[],
  isProduction: boolean,
): Promise<readonly Finding[]> {
  const body = await read(leader, "/tepui/v1/namespaces");
  const { namespaces = [] } = (body.ok ? JSON.parse(body.value) : {}) as Partial<
    Output<"GET /tepui/v1/namespaces">
  >;
  if (namespaces.length === 0 && !isProduction) return [];
  if (!body.ok) return [finding("limits", "skipped", `cannot list the namespaces: ${body.error}`)];
  const credentials = await credentialsFor(null).catch(() => undefined);
  const flags = agents.map(async (agent) => {
    const report = reports.find(({ address }) => agent.pid.endsWith(`@${address}`));
    const response = report && (await readProcessFlags(report, credentials));
    return response?.ok ? [[agentName(agent), response.value] as const] : [];
  });
  return checkNamespaceLimits(namespaces, new Map((await Promise.all(flags)).flat()));
}

async function explainNoStatus(masters: readonly string[], error: Error): Promise<readonly Finding[]> {
  if (error instanceof AccessDeniedError)
    return [
      finding("quorum", "failure", `the masters rejected the request: ${error.message}`, {
        fix: "Log in, or set TEPUI_TOKEN or a client certificate.",
        commands: ["tepui login"],
      }),
    ];
  const causes = masters.map(async (address) => {
    const probe = await probeApi(address, trustFromEnvironment());
    if (probe.kind === "up") return [];
    if (probe.kind === "tls-error") return tlsFinding(`the master at ${address}`, probe);
    const failed = { sources: ["this machine"], target: "the API of a master", address, error: probe.error };
    return unreachableFinding(failed, "failure");
  });
  const fix =
    error instanceof UnverifiedError
      ? "The masters have no quorum; running tasks are not affected. Ask an admin to run tepui doctor cluster."
      : "Check TEPUI_MASTER, and set TEPUI_CA if the cluster uses TLS. No other cluster check could run.";
  return [finding("quorum", "failure", error.message, { fix }), ...(await Promise.all(causes)).flat()];
}

async function fetchStatuses({ members }: MasterStatus): Promise<readonly MasterStatus[]> {
  const fetchAll = async () =>
    (await Promise.all(members.map(({ apiAddress }) => fetchMemberStatus(apiAddress)))).filter(
      (each) => each !== null,
    );
  const statuses = await fetchAll();
  const isStable = statuses.some(({ ready }) => ready) && statuses.every(({ leader }) => leader !== null);
  if (isStable && statuses.length === members.length) return statuses;
  // One missed response or an election is not a fault.
  if (!isStable) await sleep(ELECTION_WAIT_MS);
  return await fetchAll();
}

async function listAgents(
  leader: string | undefined,
): Promise<{ readonly probed: readonly Agent[]; readonly findings: readonly Finding[] }> {
  const body = leader === undefined ? err("no leader responds") : await read(leader, "/slaves");
  if (!body.ok)
    return { probed: [], findings: [finding("agents", "skipped", `cannot list the agents: ${body.error}`)] };
  const { slaves } = JSON.parse(body.value) as { readonly slaves: readonly Agent[] };
  const disconnected = slaves.filter(({ active, deactivated }) => !active && !deactivated);
  const probed = [...new Set([...disconnected, ...slaves])].slice(0, PROBED_AGENTS_MAX);
  const findings: Finding[] = [];
  const fix = "Run sudo tepui doctor on those machines, and read the agents' logs.";
  if (disconnected.length > 0) {
    const names = listNames(disconnected.map((agent) => agentName(agent)));
    findings.push(finding("agents", "failure", `disconnected from the leader: ${names}`, { fix }));
  }
  const metrics = await read(leader ?? "", "/metrics");
  const delayed = metrics.ok ? delayedRemovalsNotice(metrics.value) : undefined;
  if (delayed !== undefined)
    findings.push(
      finding("agents", "warning", delayed, {
        fix: "Check the network between masters and agents. Remove agents that will not return with tepui agents mark-gone.",
      }),
    );
  const unreachable = metrics.ok
    ? /^tepui_agents\{state="unreachable"\} ([1-9]\d*)$/m.exec(metrics.value)?.[1]
    : undefined;
  if (unreachable !== undefined)
    findings.push(
      finding("agents", "warning", `agents that are marked unreachable: ${unreachable}`, {
        fix: `${fix} Remove agents that will not return with tepui agents mark-gone.`,
        commands: ["tepui agents list"],
      }),
    );
  if (slaves.length === 0)
    findings.push(
      finding("agents", "warning", "no agent is registered", { commands: ["tepui agents invite"] }),
    );
  if (probed.length < slaves.length)
    findings.push(
      finding("agents", "skipped", `only ${probed.length} of ${slaves.length} agents are probed`),
    );
  return { probed, findings: orOk(findings, "agents", `all agents are connected (${slaves.length})`) };
}

async function collect(target: Target, reachabilityPath: string): Promise<ProcessReport> {
  const probe = await probeApi(target.address, trustFromEnvironment());
  const unavailable = (reason: string) => ({
    ...target,
    probe,
    metrics: err(reason),
    connections: err(reason),
  });
  if (probe.kind !== "up") return unavailable(CANNOT_CONNECT);
  try {
    const credentials = target.kind === "agent" ? await credentialsFor(null) : undefined;
    const [metrics, body] = await Promise.all([
      read(target.address, "/metrics", credentials),
      read(target.address, reachabilityPath, credentials),
    ]);
    const connections = body.ok ? ok((JSON.parse(body.value) as ReachabilityReport).probes) : body;
    return { ...target, probe, metrics, connections };
  } catch (error) {
    return unavailable(errorMessage(error));
  }
}
