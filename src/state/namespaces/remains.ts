// Lists what a namespace owns, and what remains of a deleted one. It scans the cluster, so it serves only the rare requests
// that create or delete a namespace.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { isKubernetes, kubernetesClusterOf, workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { jobIdOf } from "../../kernel/built-in/task-ids.ts";
import { chargedNamespace } from "../../kernel/declarations/entry.ts";
import { OBJECT_KINDS } from "../../kernel/declarations/objects.ts";
import type { Remain, RemainsListing } from "../../kernel/declarations/remains.ts";
import { namespaceOwner, namespacePrincipal, prefixOf } from "../../kernel/namespaced-names.ts";
import { traitsOf } from "../../placement/resources/metadata.ts";
import { objectsOfNamespace } from "../built-in/objects.ts";
import { builtInPrincipalOf, isBuiltInFramework, isBuiltInStore } from "../built-in/principal.ts";
import { workloadOf } from "../declarations/workloads.ts";
import { imagesOf } from "../images/catalog.ts";
import type { ClusterState, Framework, Task } from "../model.ts";
import { isSecretStore, secretsOfNamespace } from "../secrets/store.ts";
import type { Store } from "../stores.ts";

/** Returns undefined if no namespace of the name is known to have existed, because then nothing belonged to one. */
export function listRemains(state: ClusterState, namespace: string): RemainsListing | undefined {
  const deleted = state.deletedNamespaces.get(namespace);
  if (deleted === undefined && !state.namespaces.has(namespace)) return undefined;
  const all = distinct([...blockersOf(state, namespace), ...dataOf(state, namespace)]);
  if (deleted === undefined) return { isDeleted: false, remains: all, newer: [] };
  const keys = new Set(deleted.remains ?? dataOf(state, namespace).map(remainKey));
  return {
    isDeleted: true,
    remains: all.filter((each) => keys.has(remainKey(each))),
    newer: all.filter((each) => !keys.has(remainKey(each))),
  };
}

export function remainKey({ kind, name }: Remain): string {
  return `${kind} ${name}`;
}

/** What cannot exist without its namespace. */
export function blockersOf(state: ClusterState, namespace: string): readonly Remain[] {
  const owner = namespaceOwner(namespace);
  const tasks = [...state.frameworks.values()].flatMap((each) =>
    [...each.tasks.values(), ...each.unreachableTasks.values()]
      .filter(({ role }) => namespaceNameOf(role) === namespace)
      .map((task) => {
        const agent = each.unreachableTasks.has(task.id) ? state.agents.get(task.agentId) : undefined;
        return {
          ...ownerOfTask(state, each, task, namespace),
          ...(agent && { unreachableOn: agentName(agent.spec) }),
        };
      }),
  );
  const networks = [...state.network.networks.keys()].filter((name) => prefixOf(name) === namespace);
  return distinct([
    ...tasks,
    ...frameworksOf(state, namespace),
    ...volumesOf(state, namespace, owner),
    ...imagesOf(state, owner).map(
      ({ id, tags }): Remain => ({ kind: "images", name: tags[0]?.name ?? id, id }),
    ),
    ...networks.map((name): Remain => ({ kind: "networks", name })),
  ]);
}

/** What stays if the namespace is deleted. The volumes that it has not adopted return to the services. */
export function dataOf(state: ClusterState, namespace: string): readonly Remain[] {
  return distinct([
    ...objectsOfNamespace(state, namespace).map(({ kind, name }) => ({ kind: OBJECT_KINDS[kind], name })),
    ...secretsOfNamespace(state, namespace),
    ...volumesOf(state, namespace, builtInPrincipalOf(state)),
    ...reservationsOf(state, namespace),
    ...storesOf(state, namespace),
  ]);
}

/** Returns the service or job that would relaunch the task, or else the task itself. */
function ownerOfTask(state: ClusterState, framework: Framework, task: Task, namespace: string): Remain {
  const workload = workloadsOf(framework.spec).workloads && workloadOf(state, framework, task);
  if (workload === undefined) return { kind: "tasks", name: task.id };
  const { kind, path } = workload;
  const remain: Remain =
    kind === "job" ? { kind: "jobs", name: jobIdOf(path) } : { kind: "services", name: path };
  return path.startsWith(`/${namespace}/`) ? remain : { ...remain, isShared: true };
}

function frameworksOf(state: ClusterState, namespace: string): readonly Remain[] {
  const isInside = (role: string): boolean => namespaceNameOf(role) === namespace;
  return [...state.frameworks.values()].flatMap(({ id, spec }): Remain[] => {
    const { name, roles } = spec;
    if (!roles.some(isInside)) return [];
    // The other built-in frameworks take the role of every namespace that has work for them.
    if (isBuiltInFramework(state, spec))
      return isKubernetes(spec) ? [{ kind: "Kubernetes clusters", name: kubernetesClusterOf(spec) }] : [];
    return [{ kind: "frameworks", name, id, ...(roles.every(isInside) ? {} : { isShared: true }) }];
  });
}

function volumesOf({ namedVolumes }: ClusterState, namespace: string, wanted: string | undefined): Remain[] {
  return [...namedVolumes.values()]
    .filter(({ owner, name }) => owner === wanted && prefixOf(name) === namespace)
    .map(({ owner, name }) => ({ kind: "volumes", name, id: owner }));
}

/** Dynamic reservations, with their persistent volumes. Static ones are the agent's settings. */
function reservationsOf({ agents }: ClusterState, namespace: string): readonly Remain[] {
  return [...agents.values()].flatMap(({ id, spec, conversions }) =>
    (conversions?.to ?? [])
      .flatMap(({ meta }) => traitsOf(meta).reservedTo ?? [])
      .filter((role) => namespaceNameOf(role) === namespace)
      .map((role): Remain => ({ kind: "reservations", name: `${role} on ${agentName(spec)}`, id })),
  );
}

/** The principal `shop:NAME` is the namespace's, unless it has a token from outside the namespace. */
function storesOf(state: ClusterState, namespace: string): readonly Remain[] {
  const { stores, tokens } = state;
  const outsiders = new Set(
    [...tokens.values()].flatMap(({ principal, claims }) =>
      claims?.tokenNamespace === namespace ? [] : principal,
    ),
  );
  return [...stores.all.values()].flatMap((store): readonly Remain[] => {
    const { owner, name } = store;
    return owner.startsWith(namespacePrincipal(namespace, "")) && !outsiders.has(owner)
      ? [{ kind: "stores", name: `${owner}/${name}`, id: owner }]
      : entriesOf(state, store, namespace);
  });
}

/** Another principal's entries can hold the namespace's ports and host names. The built-in frameworks delete their own. */
function entriesOf(state: ClusterState, store: Store, namespace: string): readonly Remain[] {
  const { owner, name, charged, entries } = store;
  if (charged?.has(namespace) !== true) return [];
  if (isBuiltInStore(state, store) || isSecretStore(store)) return [];
  const isShared = state.frameworks
    .values()
    .some(
      ({ spec }) =>
        spec.principal === owner && spec.roles.some((role) => namespaceNameOf(role) !== namespace),
    );
  return [...entries.values()]
    .filter(({ declares }) => chargedNamespace(declares) === namespace)
    .map(({ key }) => ({
      kind: "store entries",
      name: `${owner}/${name}/${key}`,
      id: owner,
      ...(isShared && { isShared }),
    }));
}

function distinct(remains: readonly Remain[]): readonly Remain[] {
  return [...new Map(remains.map((each) => [`${remainKey(each)} ${each.id}`, each])).values()];
}
