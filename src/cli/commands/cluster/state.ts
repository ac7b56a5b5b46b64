// `tepui state`: members, leader, agents, frameworks and tasks, as tables or JSON.

import { Command } from "commander";
import { formatOperatorAction, type OperatorActionView } from "../../../explain/cluster/operator-action.ts";
import { distinctName } from "../../../kernel/agents/name.ts";
import type { MasterStatus } from "../../client/master-status.ts";
import {
  electionTarget,
  fetchAnyStatus,
  fetchMemberStatus,
  findLeader,
  leaderApi,
  queryLeader,
  requestLeader,
} from "../../client/masters.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import type { AgentRow } from "./agent-calls.ts";
import { formatAgentState } from "./agents.ts";

const settings = [
  mastersSetting,
  watchSetting,
  { flags: "--json", description: "print the full state as JSON" },
] as const satisfies readonly Setting[];

const ACTIONS_LISTED_MAX = 10;
const DAY_MS = 86_400_000;

type StateFlags = FlagsOf<typeof settings>;

/** Resources in Mesos' v0 format: `{"cpus": 2, "mem": 1024, "ports": "[31000-32000]"}`. */
type LegacyResources = Readonly<Record<string, number | string>>;

interface LegacyState {
  readonly slaves: readonly LegacyAgent[];
  readonly frameworks: readonly LegacyFramework[];
  readonly completed_frameworks: readonly LegacyFramework[];
}

interface LegacyAgent extends AgentRow {
  readonly resources: LegacyResources;
  readonly used_resources: LegacyResources;
  readonly offered_resources: LegacyResources;
}

interface LegacyFramework {
  readonly id: string;
  readonly name: string;
  readonly role?: string;
  readonly roles?: readonly string[];
  readonly active: boolean;
  readonly connected: boolean;
  readonly tasks: readonly LegacyTask[];
  readonly completed_tasks: readonly LegacyTask[];
}

interface LegacyTask {
  readonly id: string;
  readonly name: string;
  readonly slave_id: string;
  readonly state: string;
  readonly resources: LegacyResources;
}

export function stateCommand(): Command {
  const command = new Command("state").description(
    "show an overview of the cluster: masters, agents, frameworks and tasks",
  );
  return withSettings(command, settings).action(withWatch(state));
}

async function state(flags: StateFlags): Promise<void> {
  const { status, members } = await fetchStatusesAfterElection(flags.master);
  const leader = leadingApi(members) ?? leaderApi(status);
  const read = async (path: string, body?: object): Promise<unknown> =>
    leader === null ? null : await queryLeader(path, electionTarget([leader]), body);
  const cluster = (await read("/state")) as LegacyState | null;
  if (flags.json === true) {
    const full = await read("/api/v1", { type: "GET_STATE" });
    const rows = memberRows(status, members);
    const { groupId } = status;
    printJson({ groupId, members: rows, leader: idOf(status, leader), state: full });
    return;
  }
  printMembers(status, members);
  if (cluster === null)
    print([
      "",
      "No leader: a majority of the masters must be running and able to reach each other.",
      ...members.flatMap((member) => (member?.impediment ? [`${member.self}: ${member.impediment}.`] : [])),
    ]);
  else {
    printCluster(cluster);
    printOperatorActions(await fetchOperatorActions(leader ?? ""));
  }
}

interface Statuses {
  readonly status: MasterStatus;
  readonly members: readonly (MasterStatus | null)[];
}

async function fetchStatuses(masters: readonly string[]): Promise<Statuses> {
  const status = await fetchAnyStatus(masters);
  const members = await Promise.all(status.members.map((member) => fetchMemberStatus(member.apiAddress)));
  return { status, members };
}

/** Waits for a leader only if enough masters respond to elect one. */
async function fetchStatusesAfterElection(masters: readonly string[]): Promise<Statuses> {
  const first = await fetchStatuses(masters);
  const hasMajority = 2 * first.members.filter((each) => each !== null).length > first.members.length;
  if (leadingApi(first.members) !== null || !hasMajority) return first;
  return await findLeader(electionTarget(masters)).then(
    () => fetchStatuses(masters),
    () => first,
  );
}

/** Empty if access is denied. */
async function fetchOperatorActions(leader: string): Promise<readonly OperatorActionView[]> {
  const { status, text } = await requestLeader(electionTarget([leader]), "/tepui/v1/orders", {
    method: "GET",
  });
  return status === 200
    ? (JSON.parse(text) as { readonly orders: readonly OperatorActionView[] }).orders
    : [];
}

function printOperatorActions(actions: readonly OperatorActionView[]): void {
  if (actions.length === 0) return;
  print(["", "Recent operator actions", ...actions.slice(-ACTIONS_LISTED_MAX).map(formatOperatorAction)]);
}

/** Prefers the leader's own status: a follower that missed a heartbeat may not know the leader. */
function leadingApi(members: readonly (MasterStatus | null)[]): string | null {
  const leading = members.find((member) => member?.ready === true);
  return leading === undefined || leading === null ? null : leaderApi(leading);
}

function idOf(status: MasterStatus, api: string | null): string | null {
  return status.members.find(({ apiAddress }) => apiAddress === api)?.id ?? null;
}

function memberRows(status: MasterStatus, members: readonly (MasterStatus | null)[]): object[] {
  return status.members.map((member, i) => ({ ...member, status: members[i] ?? null }));
}

function printMembers(status: MasterStatus, members: readonly (MasterStatus | null)[]): void {
  const rows = status.members.map((member, i) => {
    const memberStatus = members[i];
    if (memberStatus === null || memberStatus === undefined)
      return [member.id, member.apiAddress, "not responding", "", "", ""];
    const numbers = [memberStatus.term, memberStatus.commitIndex, memberStatus.events].map(String);
    return [
      member.id,
      member.apiAddress,
      member.kind === "voter" ? memberStatus.role : member.kind,
      ...numbers,
    ];
  });
  const group = status.groupId === null ? "" : ` of group ${status.groupId}`;
  print([`Members${group}`, ...table(["ID", "API", "ROLE", "TERM", "COMMITTED", "EVENTS"], rows)]);
  for (const member of members) printArchive(member);
  for (const member of members) if (member?.openness) print(`${member.self}: ${member.openness}`);
  for (const member of members) printExpiries(member);
}

function printArchive(member: MasterStatus | null): void {
  if (member?.archive?.kind !== "failing") return;
  const { why, sinceMs, tries } = member.archive;
  const since = new Date(sinceMs).toISOString();
  print(`Log archiving on ${member.self} has been failing since ${since} (${tries} attempts): ${why}`);
}

function printExpiries(member: MasterStatus | null): void {
  for (const { what, name, at } of member?.expiries ?? []) {
    const days = Math.floor((at - Date.now()) / DAY_MS);
    const when = days < 0 ? "has expired" : days === 0 ? "expires today" : `expires in ${days} days`;
    print(`${member?.self}: ${what} ${name} ${when} (${new Date(at).toISOString()})`);
  }
}

function printCluster(cluster: LegacyState): void {
  const agents = cluster.slaves.map((agent) => [
    agent.id,
    distinctName(agent),
    formatAgentState(agent, Date.now()),
    ...["cpus", "mem", "disk"].map(
      (name) => `${agent.used_resources[name] ?? 0}/${agent.resources[name] ?? 0}`,
    ),
  ]);
  print(["", "Agents", ...table(["ID", "AGENT", "STATE", "CPUS", "MEM (MB)", "DISK (MB)"], agents)]);
  const frameworks = [...cluster.frameworks, ...cluster.completed_frameworks];
  const rows = frameworks.map((framework) => [
    framework.id,
    framework.name,
    (framework.roles ?? [framework.role ?? "*"]).join(","),
    cluster.completed_frameworks.includes(framework)
      ? "completed"
      : framework.connected
        ? "connected"
        : "disconnected",
    String(framework.tasks.length),
    String(framework.completed_tasks.length),
  ]);
  print(["", "Frameworks", ...table(["ID", "NAME", "ROLES", "STATE", "TASKS", "COMPLETED"], rows)]);
  const tasks = cluster.frameworks.flatMap((framework) =>
    framework.tasks.map((task) => [task.id, framework.name, task.slave_id, task.state]),
  );
  print(["", "Tasks", ...table(["ID", "FRAMEWORK", "AGENT", "STATE"], tasks)]);
}
