// Filters the state, events and history marks down to what one user may read. Views and `why` run on the filtered
// state, so they need no checks of their own.

import type { Acls, Rule } from "../access/acls.ts";
import type { AclObject, Action, Permission } from "../access/actions.ts";
import { authorize, isAllowedForAll, isVisible } from "../access/authorizer.ts";
import { canViewFramework } from "../access/member-filter.ts";
import type { Membership } from "../access/namespaces.ts";
import type { Principal } from "../access/principal.ts";
import { inRole, isMember, taskAclObject } from "../access/workloads.ts";
import { workloadsOf } from "../kernel/built-in/frameworks.ts";
import { pathOfDemand } from "../kernel/built-in/task-ids.ts";
import { namespacesOfOwner } from "../kernel/namespaced-names.ts";
import { declaredPaths } from "../migrations/kernel/declarations.ts";
import { traitsOf } from "../placement/resources/metadata.ts";
import { identifyStore, isBuiltInPrincipal } from "./built-in/principal.ts";
import type { Event } from "./events.ts";
import { auditSubjects } from "./evolve/audit-log.ts";
import { namesTasks, withoutTaskNames } from "./log-forwarding/setting.ts";
import type { ClusterState, Framework, OperatorAction, Task } from "./model.ts";
import type { Store, StoredEntry, StoreName } from "./stores.ts";
import { findAnyFramework, frameworkAclObject, roleOfTask } from "./visibility/acl-objects.ts";
import type { MarkAccess } from "./visibility/mark-access.ts";
import { toMemberState } from "./visibility/member-state.ts";
import { type NamedWork, withOrigin } from "./visibility/unfiltered.ts";

/** A user and the ACLs as plain JSON, so that it can cross threads and be part of a response cache key. */
export interface Reader {
  readonly principal: Principal | null;
  readonly acls: {
    readonly permissive: boolean;
    readonly rules: readonly [Action, readonly Rule[]][];
  } | null;
}

const WORKLOAD_PERMISSIONS = ["view_frameworks", "view_tasks", "view_executors", "view_services"] as const;

/** Returns undefined if the user may read everything. */
export function readerOf(acls: Acls | null, principal: Principal | null): Reader | undefined {
  const all = [...WORKLOAD_PERMISSIONS, "view_environment", "use_stores", "manage_tokens"] as const;
  if (all.every((permission) => isAllowedForAll(acls, principal, permission))) return undefined;
  return { principal, acls: acls === null ? null : { permissive: acls.permissive, rules: [...acls.rules] } };
}

/**
 * Returns null if nothing is hidden.
 * @param namespace as the user typed it; empty for all
 */
export function createReadFilter(reader: Reader | undefined, namespace = ""): ReadFilter | null {
  const name = namespace.trim().toLowerCase();
  if (name !== "") return new ReadFilter(reader ?? { principal: null, acls: null }, name);
  return reader === undefined ? null : new ReadFilter(reader);
}

export function visibleState(
  state: ClusterState,
  acls: Acls | null,
  principal: Principal | null,
): ClusterState {
  const reader = readerOf(acls, principal);
  return reader === undefined ? state : new ReadFilter(reader).state(state);
}

/** Event kinds that name no framework, task, store or credential. */
const CLUSTER_EVENT_KINDS =
  /^(ClusterFounded|ClusterRestored|CountersAdvanced|RestoreCompleted|FormatRaised|LeaderElected|PolicyChanged|WeightsUpdated|QuotasUpdated|Maintenance.*|Condition.*|Agent(Registered|Resumed|Disconnected|Unreachable|Removed|Deactivated|Reactivated|DrainStarted|Drained))$/;
/** Event kinds whose subjects are roles. */
const ROLE_EVENT_KINDS = /^(WeightsUpdated|QuotasUpdated)$/;
/** Event kinds whose first subject is a namespace. */
const NAMESPACE_EVENT_KINDS = /^Namespace/;
/** Event kinds that concern only the framework that they name. */
const FRAMEWORK_EVENT_KINDS = /^(Framework|Task|Executor)/;
const CREDENTIAL_EVENT_KINDS = /^(Token|Principal|Certificate|AgentClaimed|AgentReleased)/;

export class ReadFilter {
  readonly #reader: Reader;
  readonly #principal: Principal | null;
  readonly #acls: Acls | null;
  /** A viewer of the namespace to which the user has narrowed the view. An object must be visible to both. */
  readonly #viewer: Principal | null;
  readonly #isMember: boolean;
  readonly #canViewAllWorkloads: boolean;

  /** @param namespace narrows the view to what the members of this namespace see */
  constructor(reader: Reader, namespace?: string) {
    const { principal, acls } = reader;
    this.#reader = reader;
    this.#principal = principal;
    this.#viewer =
      namespace === undefined
        ? null
        : { name: "(viewer)", role: "member", memberships: [{ namespace, role: "viewer" }] };
    this.#isMember = isMember(this.#viewer ?? principal);
    this.#acls = acls === null ? null : { permissive: acls.permissive, rules: new Map(acls.rules) };
    this.#canViewAllWorkloads =
      this.#viewer === null &&
      WORKLOAD_PERMISSIONS.every((permission) => isAllowedForAll(this.#acls, principal, permission));
  }

  /** The filter for what happened at a wall-clock time. A membership does not reach back before its namespace. */
  at(wall: number): ReadFilter {
    return this.#keepingMemberships(({ since = wall }) => since <= wall);
  }

  #keepingMemberships(applies: (membership: Membership) => boolean): ReadFilter {
    const { principal, acls } = this.#reader;
    if (principal?.memberships === undefined || principal.memberships.every(applies)) return this;
    const memberships = principal.memberships.filter(applies);
    const namespace = this.#viewer?.memberships?.[0]?.namespace;
    return new ReadFilter({ principal: { ...principal, memberships }, acls }, namespace);
  }

  /** Resource totals still cover the whole cluster. */
  state(state: ClusterState): ClusterState {
    return this.#currentIn(state).#filter(state);
  }

  /** Whether the filtered state would have the framework. Unlike `state`, this reads no task. */
  showsFramework(state: ClusterState, framework: Framework): boolean {
    const current = this.#currentIn(state);
    return current.#canViewAllWorkloads || current.#hasFramework(framework);
  }

  #currentIn(state: ClusterState): ReadFilter {
    const isCurrent = ({ namespace, since }: Membership): boolean =>
      since === undefined || state.namespaces.get(namespace)?.since === since;
    return this.#keepingMemberships(isCurrent);
  }

  #filter(state: ClusterState): ClusterState {
    const all = new Map(
      [...state.stores.all].flatMap(([id, store]) =>
        this.#store(state, store).map((each) => [id, each] as const),
      ),
    );
    const operatorActions = state.orders.filter((action) => this.at(action.at).canViewOperatorAction(action));
    const { backupRepository: _, ceph: _ceph, logForwarding: _logs, ...withoutSettings } = state;
    const visible = {
      ...(this.#isMember ? withoutSettings : state),
      orders: operatorActions,
      images: new Map([...state.images].filter(([owner]) => this.#canViewImages(state, owner))),
      stores: { ...state.stores, all, recent: new Map() },
    };
    const origin = { state, canViewSecret: (path: string) => this.canViewSecret(path) };
    if (this.#canViewAllWorkloads) return withOrigin(visible, { ...origin, canViewWork: () => true });
    const frameworks = this.#frameworks(state.frameworks);
    const agents = [...state.agents].map(([id, agent]) => {
      const isReadable = ([frameworkId]: readonly [Framework["id"], unknown]) => frameworks.has(frameworkId);
      return [
        id,
        {
          ...agent,
          ...(agent.rbdVolumes && { rbdVolumes: [] }),
          tasks: new Map([...agent.tasks].filter(isReadable)),
          executors: new Map([...agent.executors].filter(isReadable)),
        },
      ] as const;
    });
    const filtered = {
      ...withOrigin(visible, { ...origin, canViewWork: (work) => this.#canViewWork(state, work) }),
      namedVolumes: this.#namedVolumes(state),
      conditions: withoutTaskNames(state.conditions),
      frameworks,
      completedFrameworks: this.#frameworks(state.completedFrameworks),
      agents: new Map(agents),
      offers: new Map([...state.offers].filter(([, { frameworkId }]) => frameworks.has(frameworkId))),
    };
    return this.#isMember
      ? toMemberState(filtered, state.offers, (role) => this.canViewRole(role))
      : filtered;
  }

  canViewTask(framework: Framework, { id, role }: Task): boolean {
    return this.#canView("view_tasks", taskAclObject(frameworkAclObject(framework), id, role));
  }

  canViewOperatorAction({
    kind,
    about,
    via,
  }: Pick<OperatorAction, "kind"> & Partial<OperatorAction>): boolean {
    if (this.#isMember) {
      const [first] = about ?? [];
      if (ROLE_EVENT_KINDS.test(kind)) return about?.every((role) => this.canViewRole(role)) === true;
      if (NAMESPACE_EVENT_KINDS.test(kind)) return first !== undefined && this.canViewRole(first);
      if (kind === "PolicyChanged" || (via !== undefined && first === undefined)) return false;
    }
    if (via !== undefined) return about?.every((path) => this.#canView("view_services", { path })) === true;
    if (CREDENTIAL_EVENT_KINDS.test(kind)) return this.#canView("manage_tokens", {});
    return this.#canViewAllWorkloads || CLUSTER_EVENT_KINDS.test(kind);
  }

  /**
   * Hides events from a restricted user unless they are known to be harmless.
   * @param state used to look up framework owners
   */
  canViewEvent(event: Event, state: ClusterState): boolean {
    const { store, frameworkId, taskId } = event as {
      readonly store?: Pick<Store, "owner" | "name">;
      readonly frameworkId?: Framework["id"];
      readonly taskId?: string;
    };
    if (store !== undefined) return this.#canViewWholeStore(state, store);
    if (event.kind === "ConditionRaised" && namesTasks(event.condition) && !this.#canViewAllWorkloads)
      return false;
    if (this.#isMember && this.#namesHiddenReservation(event)) return false;
    if (this.canViewOperatorAction({ kind: event.kind, about: auditSubjects(event) ?? [] })) return true;
    const framework = findAnyFramework(state, frameworkId ?? "");
    if (framework === undefined) return false;
    const owner = frameworkAclObject(framework);
    if (this.#isMember && !FRAMEWORK_EVENT_KINDS.test(event.kind)) return false;
    if (taskId !== undefined)
      return this.#canView("view_tasks", taskAclObject(owner, taskId, roleOfTask(framework, taskId)));
    return this.#isMember && owner.namespace !== undefined && this.#canView("view_frameworks", owner);
  }

  #namesHiddenReservation(event: Event): boolean {
    if (event.kind !== "AgentRegistered") return false;
    const roles = event.spec.resources.flatMap(({ meta }) => traitsOf(meta).reservedTo ?? []);
    return !roles.every((role) => this.canViewRole(role));
  }

  #canViewWork(state: ClusterState, { frameworkId, role, name }: NamedWork): boolean {
    const framework = findAnyFramework(state, frameworkId);
    if (framework === undefined) return false;
    const owner = inRole(frameworkAclObject(framework), role);
    if (owner.workloads === undefined) return this.#canView("view_tasks", owner);
    return this.#canView("view_services", { path: pathOfDemand(owner.workloads, name) });
  }

  canViewRole(role: string): boolean {
    return this.#canView("view_roles", { role });
  }

  canViewMark(access: MarkAccess): boolean {
    if ("kind" in access) return this.canViewOperatorAction(access);
    return this.#canView(access.permission, access.object);
  }

  /** Whether the user is only a viewer of the path, and gets no confidential values of its definitions. */
  isRedacted(path: string): boolean {
    return !authorize(this.#acls, this.#principal, "view_environment", { path }).isAllowed;
  }

  /** The rule of `GET /v2/secrets`: a viewer of the cluster sees which secrets exist, and a viewer of a namespace does not. */
  canViewSecret(path: string): boolean {
    return (
      this.#canView("view_services", { path }) &&
      (this.#principal?.role === "viewer" || !this.isRedacted(path))
    );
  }

  get canViewAllWorkloads(): boolean {
    return this.#canViewAllWorkloads;
  }

  #canView(permission: Permission, object: AclObject): boolean {
    if (this.#viewer !== null && !isVisible(null, this.#viewer, permission, object)) return false;
    return isVisible(this.#acls, this.#principal, permission, object);
  }

  #hasFramework(framework: Framework): boolean {
    const roles = this.#isMember ? framework.spec.roles : [];
    return canViewFramework(
      (permission, object) => this.#canView(permission, object),
      frameworkAclObject(framework),
      roles,
    );
  }

  #frameworks(all: ClusterState["frameworks"]): ClusterState["frameworks"] {
    const visible: ClusterState["frameworks"] = new Map();
    for (const [id, framework] of all) {
      const owner = frameworkAclObject(framework);
      if (!this.#hasFramework(framework)) continue;
      const isReadable = (task: Task): boolean =>
        this.#canView("view_tasks", taskAclObject(owner, task.id, task.role));
      visible.set(id, {
        ...framework,
        tasks: new Map([...framework.tasks].filter(([, task]) => isReadable(task))),
        unreachableTasks: new Map([...framework.unreachableTasks].filter(([, task]) => isReadable(task))),
        completedTasks: framework.completedTasks.filter(isReadable),
      });
    }
    return visible;
  }

  /** Only the volumes of namespaces, services and jobs, which are visible by path. Their diagnoses need them. */
  #namedVolumes(state: ClusterState): ClusterState["namedVolumes"] {
    const visible = [...state.namedVolumes].filter(
      ([, { owner, name }]) =>
        (isBuiltInPrincipal(state, owner) || namespacesOfOwner(owner).length > 0) &&
        this.#canView("view_services", { path: name.includes("/") ? `/${name}` : "/" }),
    );
    return new Map(visible.map(([id, volume]) => [id, { ...volume, users: [] }]));
  }

  /** The images of a namespace and of the services are visible by path, and all others by their owner. */
  #canViewImages(state: ClusterState, owner: string): boolean {
    const [namespace] = namespacesOfOwner(owner);
    return namespace !== undefined || isBuiltInPrincipal(state, owner)
      ? this.#canView("view_services", { path: `/${namespace ?? ""}` })
      : !this.#isMember && this.#canView("view_frameworks", { principal: owner });
  }

  #canViewWholeStore(state: ClusterState, store: StoreName): boolean {
    return this.#canView("use_stores", {
      principal: store.owner,
      ...workloadsOf(identifyStore(state, store)),
    });
  }

  #store(state: ClusterState, store: Store): readonly Store[] {
    if (this.#canViewWholeStore(state, store)) return [store];
    const named = identifyStore(state, store);
    if (this.#canViewAllWorkloads && workloadsOf(named).workloads !== undefined) return [store];
    const canViewPath = (path: string): boolean => this.#canView("view_services", { path });
    const pathsOf = (entry: StoredEntry) =>
      named.isNamesake ? entry.declares?.paths : declaredPaths(store.name, entry);
    const entries = [...store.entries].filter(([, entry]) => pathsOf(entry)?.every(canViewPath) === true);
    return entries.length > 0 ? [{ ...store, entries: new Map(entries) }] : [];
  }
}
