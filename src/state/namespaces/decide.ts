// Decides the creation, change and deletion of namespaces. A namespace and its quota change in one log entry.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { DEFAULT_WORKLOAD_POLICY } from "../../access/workload-policy.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import { DOCKER_FRAMEWORK, jobIdOf, workloadInId, workloadsOf } from "../../kernel/legacy/frameworks.ts";
import { namespaceOwner } from "../../kernel/namespaced-names.ts";
import { accepted, type Decision, rejected } from "../decide/decision.ts";
import { mastersTooOld } from "../decide/format.ts";
import { decideUpdateQuotas } from "../decide/quotas.ts";
import type { Event } from "../events.ts";
import { MAXIMA_SINCE, USER_NAMESPACES_SINCE } from "../format.ts";
import { imagesOf } from "../images/catalog.ts";
import type { ClusterState } from "../model.ts";
import { servicesOwnersOf } from "../named-volumes/namespaces.ts";
import { unlistedRoles } from "../policy.ts";
import { NAMESPACE_MEMBERS_MAX, NAMESPACES_MAX } from "./limits.ts";
import {
  admitMembers,
  decideRelease,
  decideRemoveMember,
  decideSetMember,
  tooManyMembers,
  unknownNamespace,
} from "./members.ts";
import type { NamespaceCommand, NamespaceSettings } from "./types.ts";

/** How many objects of each kind the refusal to delete a namespace names. */
const NAMES_SHOWN = 5;

export function decideNamespace(state: ClusterState, command: NamespaceCommand): Decision {
  if (
    "policy" in command &&
    command.policy.userNamespaces !== undefined &&
    state.format < USER_NAMESPACES_SINCE
  )
    return mastersTooOld();
  if ("policy" in command && command.policy.max !== undefined && state.format < MAXIMA_SINCE)
    return mastersTooOld();
  switch (command.kind) {
    case "create-namespace":
      return decideCreate(state, command);
    case "update-namespace":
      return decideUpdate(state, command);
    case "delete-namespace":
      return decideDelete(state, command.name);
    case "set-namespace-member":
      return decideSetMember(state, command.name, command.member, command.confines);
    case "remove-namespace-member":
      return decideRemoveMember(state, command.name, command.member);
    case "release-principal":
      return decideRelease(state, command.member);
  }
}

function decideCreate(
  state: ClusterState,
  command: NamespaceCommand & { kind: "create-namespace" },
): Decision {
  const { name, members } = command;
  if (state.namespaces.has(name)) return rejected("namespace-conflict", `Namespace '${name}' already exists`);
  if (state.namespaces.size >= NAMESPACES_MAX)
    return rejected(
      "namespace-conflict",
      `A cluster can have at most ${NAMESPACES_MAX} namespaces (NAMESPACES_MAX)`,
    );
  if (unlistedRoles(state.policy, [name]).length > 0)
    return rejected("namespace-conflict", `The masters' --roles setting does not list the role '${name}'`);
  if (members.length > NAMESPACE_MEMBERS_MAX) return tooManyMembers();
  const admission = admitMembers(state, name, members, true);
  if (admission.kind === "rejected") return admission;
  const namespace = { name, members, policy: { ...DEFAULT_WORKLOAD_POLICY, ...command.policy } };
  return withQuota(state, command, [...admission.events, { kind: "NamespaceCreated", namespace }]);
}

function decideUpdate(state: ClusterState, settings: NamespaceSettings): Decision {
  const { name } = settings;
  const current = state.namespaces.get(name)?.policy;
  if (current === undefined) return unknownNamespace(name);
  const policy = { ...current, ...settings.policy };
  const isUnchanged = JSON.stringify(policy) === JSON.stringify(current);
  return withQuota(state, settings, isUnchanged ? [] : [{ kind: "NamespacePolicyChanged", name, policy }]);
}

function withQuota(
  state: ClusterState,
  { name, quota, force }: NamespaceSettings,
  events: readonly Event[],
): Decision {
  if (quota === null) return accepted(events);
  const quotas = [{ role: asId<RoleName>(name), quota }];
  const decision = decideUpdateQuotas(state, { kind: "update-quotas", quotas, force });
  return decision.kind === "rejected" ? decision : accepted([...events, ...decision.events]);
}

/** Also removes the quotas of the namespace's roles and revokes its tokens. */
function decideDelete(state: ClusterState, name: string): Decision {
  if (!state.namespaces.has(name)) return unknownNamespace(name);
  const contents = describeContents(state, name);
  if (contents.length > 0)
    return rejected(
      "namespace-conflict",
      `Namespace '${name}' is not empty. Remove its ${contents.join("; ")}`,
    );
  const quotas = [...state.allocator.quotas.keys()]
    .filter((role) => namespaceNameOf(role) === name)
    .map((role) => ({ role, quota: null }));
  const tokens = [...state.tokens.values()].filter(
    ({ claims, onlyAt }) => claims?.tokenNamespace === name && onlyAt === undefined,
  );
  return accepted([
    { kind: "NamespaceDeleted", name },
    ...(quotas.length === 0 ? [] : [{ kind: "QuotasUpdated", quotas } as const]),
    ...tokens.map(({ id }): Event => ({ kind: "TokenRevoked", tokenId: id })),
  ]);
}

function describeContents(state: ClusterState, namespace: string): readonly string[] {
  const isInside = (role: string): boolean => namespaceNameOf(role) === namespace;
  const namesInside = (items: Iterable<{ readonly name: string }>): readonly string[] =>
    [...items].map(({ name }) => name).filter((name) => name.startsWith(`${namespace}/`));
  const frameworks = [...state.frameworks.values()];
  const tasks = frameworks.flatMap((each) =>
    [...each.tasks.values(), ...each.unreachableTasks.values()]
      .filter(({ role }) => isInside(role))
      .map(({ id }) => ownerOfTask(each.spec.name, id)),
  );
  const namesOf = (kind: string) => [
    ...new Set(tasks.filter((each) => each.kind === kind).map(({ name }) => name)),
  ];
  // The built-in frameworks take the role of every namespace that has work for them.
  const isBuiltIn = ({ name, principal }: { readonly name: string; readonly principal: string | null }) =>
    workloadsOf(name).workloads !== undefined ||
    (name === DOCKER_FRAMEWORK && servicesOwnersOf(state).includes(principal ?? ""));
  const own = frameworks.filter(({ spec }) => spec.roles.some(isInside) && !isBuiltIn(spec));
  const contents = {
    services: namesOf("services"),
    jobs: namesOf("jobs"),
    tasks: namesOf("tasks"),
    frameworks: own.map(({ spec }) => spec.name),
    // Deleting the namespace returns the volumes that it has not adopted to the services.
    volumes: namesInside(
      [...state.namedVolumes.values()].filter(({ owner }) => owner === namespaceOwner(namespace)),
    ),
    images: imagesOf(state, namespaceOwner(namespace)).map(({ id, tags }) => tags[0]?.name ?? id),
    networks: namesInside(state.network.networks.values()),
  };
  return Object.entries(contents)
    .filter(([, names]) => names.length > 0)
    .map(([kind, names]) => `${kind}: ${listNames(names)}`);
}

/** Returns the service or job that would relaunch the task, or else the task itself. */
function ownerOfTask(framework: string, taskId: string): { readonly kind: string; readonly name: string } {
  const workload = workloadInId(framework, taskId);
  if (workload === undefined) return { kind: "tasks", name: taskId };
  return workload.kind === "job"
    ? { kind: "jobs", name: jobIdOf(workload.path) }
    : { kind: "services", name: workload.path };
}

function listNames(names: readonly string[]): string {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
  return `${names.slice(0, NAMES_SHOWN).join(", ")}${more}`;
}
