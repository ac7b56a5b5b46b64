// The `compare` view: what differs between two states of the cluster.

import { formatMember } from "../../access/namespaces.ts";
import { containerRecords } from "../../explain/stores/container-records.ts";
import { type Inflate, readRecords } from "../../explain/stores/store-records.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { isDocker, workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { fromStoredJob } from "../../migrations/frameworks/jobs/definitions/stored.ts";
import { timeText } from "../../placement/refusal-text.ts";
import type { Event } from "../../state/events.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import type { ReadFilter } from "../../state/read-filter.ts";
import { canViewRole } from "../../state/visibility/hidden-roles.ts";
import { canViewSecret, unfilteredState } from "../../state/visibility/unfiltered.ts";
import { COMPARED_MARKS_MAX, COMPARED_ROWS_MAX } from "../limits.ts";
import { amountsOf } from "../views/amounts.ts";
import { toVisible } from "../views/definition.ts";
import { quotaText } from "./cluster-marks.ts";
import type { Mark, Subject } from "./model.ts";
import { secretVersions } from "./secret-marks.ts";
import { changedFields } from "./service-marks.ts";
import { atPath, ownedContainer, ownedFramework, ownedJob, ownerOfTask } from "./subjects.ts";
import { toLine } from "./view.ts";

type Objects<Value> = ReadonlyMap<string, { readonly subject: Subject; readonly value: Value }>;

/** What is compared of a state. It shares nothing mutable with the state. */
export interface Inventory {
  readonly services: Objects<object>;
  readonly jobs: Objects<object>;
  /** The ids of the active tasks of each workload. */
  readonly tasks: Objects<ReadonlySet<string>>;
  readonly agents: Objects<string>;
  readonly quotas: Objects<string>;
  readonly containers: Objects<string>;
  readonly volumes: Objects<string>;
  readonly secrets: Objects<string>;
  readonly tokens: Objects<string>;
  readonly namespaces: Objects<object>;
}

/** @param filter the one that has filtered the state, in which it leaves all tokens */
export function takeInventory(
  state: ClusterState,
  inflate: Inflate,
  filter: ReadFilter | null = null,
): Inventory {
  const canView = (kind: Event["kind"], ...about: string[]) =>
    filter?.canViewOperatorAction({ kind, about }) !== false;
  const specs = new Map(readRecords(state, "marathon", "spec/", inflate));
  const services = [...readRecords(state, "marathon", "wanted/", inflate)].flatMap(([id, version]) => {
    const value = specs.get(`${id}@${version}`)?.definition;
    return value === undefined ? [] : [{ subject: atPath("service", id).subject, value }];
  });
  const jobs = [...readRecords(state, "jobs", "job/", inflate)].map(([id, value]) => ({
    subject: ownedJob(id).subject,
    value: fromStoredJob(value),
  }));
  const containers = [...containerRecords(state, inflate)].map((each) => ({
    subject: ownedContainer(each.id, each, undefined).subject,
    value: `${each.image}, ${each.status}`,
  }));
  return {
    services: byId(services),
    jobs: byId(jobs),
    tasks: tasksByWorkload(state),
    agents: byId(agentStates(state)),
    quotas: byId(roleSettings(state)),
    containers: byId(containers),
    volumes: byId(volumeStates(state)),
    secrets: byId(secretStates(state)),
    tokens: byId(canView("TokenCreated") ? tokenStates(state) : []),
    namespaces: byId(
      namespaceSettings(state).filter(({ subject }) => canView("NamespaceMemberSet", subject.id)),
    ),
  };
}

function byId<Item extends { readonly subject: Subject }>(items: readonly Item[]): ReadonlyMap<string, Item> {
  return new Map(items.map((item) => [item.subject.id, item]));
}

function tasksByWorkload(state: ClusterState): Inventory["tasks"] {
  const workloads = new Map<string, { readonly subject: Subject; readonly value: Set<string> }>();
  const idsOf = (subject: Subject): Set<string> => {
    const key = keyOf(subject);
    const workload = workloads.get(key) ?? { subject, value: new Set() };
    workloads.set(key, workload);
    return workload.value;
  };
  for (const framework of state.frameworks.values()) {
    const isBuiltIn = isDocker(framework.spec) || workloadsOf(framework.spec).workloads !== undefined;
    let ownIds: Set<string> | undefined;
    for (const task of framework.tasks.values()) {
      if (isTerminal(task.state)) continue;
      const owner = isBuiltIn ? ownerOfTask(state, framework, task).subject : null;
      if (owner !== null && owner.type !== "task") idsOf(owner).add(task.id);
      else {
        ownIds ??= idsOf(ownedFramework(framework).subject);
        ownIds.add(task.id);
      }
    }
  }
  return workloads;
}

function agentStates({ agents }: ClusterState) {
  return [...agents.values()].map(({ id, spec, connection, deactivation }) => {
    const { cpus, mem } = amountsOf(spec.resources);
    const exclusion = deactivation === undefined ? [] : [deactivation.drain?.state ?? "deactivated"];
    const value = [connection.kind, ...exclusion, formatCount(cpus, "CPU"), `${mem} MB`].join(", ");
    return { subject: { type: "agent", id, name: agentName(spec) } as const, value };
  });
}

function volumeStates(state: ClusterState) {
  return [...state.namedVolumes.values()].map((volume) => {
    const { name, sizeMb, createdAt, restore } = volume;
    const restored = restore?.phase === "done" ? `, restored from backup ${restore.backupId}` : "";
    const value = `${sizeMb} MB on ${nameOfAgent(state, volume)} since ${timeText(createdAt)}${restored}`;
    return { subject: { type: "volume", id: name, name: `Volume ${name}` } as const, value };
  });
}

function secretStates(state: ClusterState) {
  return [...secretVersions(unfilteredState(state))]
    .filter(([path]) => canViewSecret(state, path))
    .map(([path, version]) => ({ subject: atPath("secret", path).subject, value: `version ${version}` }));
}

/** Omits the short-lived tokens for agents, as the timeline does. */
function tokenStates({ tokens }: ClusterState) {
  return [...tokens.values()]
    .filter(({ onlyAt, invitation }) => onlyAt === undefined && invitation?.isRevoked !== true)
    .map(({ id, principal, role }) => ({
      subject: { type: "cluster", id, name: principal } as const,
      value: `token ${id}, ${role ?? "unrestricted"}`,
    }));
}

function namespaceSettings({ namespaces, tokens }: ClusterState) {
  return [...namespaces.values()].map(({ name, members, policy }) => {
    const roles = members.map((each) => {
      const principal = each.kind === "token" ? tokens.get(each.name)?.principal : undefined;
      return [`${formatMember(each)}${principal === undefined ? "" : ` (${principal})`}`, each.role];
    });
    const value = { members: Object.fromEntries(roles), policy };
    return { subject: { type: "namespace", id: name, name } as const, value };
  });
}

const DEFAULT_WEIGHT_MILLIS = 1_000;

function roleSettings(state: ClusterState) {
  return [...state.allocator.roles].flatMap(([name, { quota, weightMillis }]) => {
    const amounts = quota && { guarantees: [...quota.guarantees], limits: [...quota.limits] };
    const parts = [
      ...(amounts ? [quotaText({ quota: amounts })] : []),
      ...((weightMillis ?? DEFAULT_WEIGHT_MILLIS) === DEFAULT_WEIGHT_MILLIS
        ? []
        : [`weight ${(weightMillis ?? 0) / DEFAULT_WEIGHT_MILLIS}`]),
    ];
    if (parts.length === 0 || !canViewRole(state, name)) return [];
    return [{ subject: { type: "role", id: name, name } as const, value: parts.join("; ") }];
  });
}

/** By subject: its latest changes, each with its author. */
type Changes = ReadonlyMap<string, readonly ReturnType<typeof toLine>[]>;

/** @param newestFirst the marks between the two states @param select returns those that the user may view */
export async function changesAmong(
  newestFirst: AsyncIterable<readonly Mark[]>,
  select: (marks: readonly Mark[]) => readonly Mark[],
): Promise<Changes> {
  const changes = new Map<string, ReturnType<typeof toLine>[]>();
  for await (const marks of newestFirst)
    for (const mark of select(marks.filter(({ by }) => by !== undefined))) {
      const lines = changes.getOrInsert(keyOf(mark.subject), []);
      if (lines.length < COMPARED_MARKS_MAX) lines.push(toLine(mark));
    }
  return changes;
}

function keyOf({ type, id }: Subject): string {
  return `${type} ${id}`;
}

export type Comparison = ReturnType<typeof compareInventories>;

/** @param isRedacted whether the user must not read the confidential values of a path */
export function compareInventories(
  old: Inventory,
  next: Inventory,
  isRedacted: (path: string) => boolean,
  rowsMax = COMPARED_ROWS_MAX,
  changes: Changes = new Map(),
) {
  const limited = <Item extends { readonly subject: Subject }, Row>(
    items: readonly Item[],
    toRow: (item: Item) => Row,
  ) => ({
    total: items.length,
    rows: items
      .slice(0, rowsMax)
      .map((item) => ({ ...toRow(item), changes: changes.get(keyOf(item.subject)) ?? [] })),
  });
  const definitions = (name: "services" | "jobs" | "namespaces") =>
    limited(
      differences(old[name], next[name], (a, b) => changedFields(a, b).length === 0),
      (row) => {
        const show = (value: object | null) => {
          if (value === null) return null;
          const { version: _, versionInfo: _info, ...definition } = value as Record<string, unknown>;
          return toVisible(definition, isRedacted(`/${row.subject.name}`));
        };
        const fields = row.before === null || row.after === null ? [] : changedFields(row.before, row.after);
        return { subject: row.subject, fields, before: show(row.before), after: show(row.after) };
      },
    );
  const texts = (name: "agents" | "quotas" | "containers" | "volumes" | "secrets" | "tokens") =>
    limited(differences(old[name], next[name], isDeepEqual), (row) => row);
  const isSameSet = (a: ReadonlySet<string>, b: ReadonlySet<string>) =>
    a.size === b.size && countMissing(a, b) === 0;
  return {
    services: definitions("services"),
    jobs: definitions("jobs"),
    tasks: limited(differences(old.tasks, next.tasks, isSameSet), ({ subject, ...ids }) => {
      const before = ids.before?.size ?? 0;
      const after = ids.after?.size ?? 0;
      const started = countMissing(ids.after, ids.before);
      return { subject, before, after, started, ended: before + started - after };
    }),
    agents: texts("agents"),
    quotas: texts("quotas"),
    containers: texts("containers"),
    volumes: texts("volumes"),
    secrets: texts("secrets"),
    tokens: texts("tokens"),
    namespaces: definitions("namespaces"),
  };
}

function differences<Value>(
  old: Objects<Value>,
  next: Objects<Value>,
  isSame: (a: Value, b: Value) => boolean,
) {
  return [...new Map([...old, ...next])]
    .map(([key, { subject }]) => ({
      subject,
      before: old.get(key)?.value ?? null,
      after: next.get(key)?.value ?? null,
    }))
    .filter(({ before, after }) => before === null || after === null || !isSame(before, after))
    .sort((a, b) => (a.subject.name < b.subject.name ? -1 : 1));
}

function countMissing(ids: ReadonlySet<string> | null, other: ReadonlySet<string> | null): number {
  return [...(ids ?? [])].filter((id) => other?.has(id) !== true).length;
}
