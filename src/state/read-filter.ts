// Filters the state, events and marks down to what one user may read. Views and `why` run on the filtered state, so
// they need no checks of their own.
import type { Acls, Rule } from "../access/acls.ts";
import type { Action, Permission, Subject } from "../access/actions.ts";
import type { Caller } from "../access/callers.ts";
import { pathOfJob } from "../access/service-rules.ts";
import { isVisible, mayDoToAll } from "../access/verdicts.ts";
import { pathInId, taskSubject, workloadsOf } from "../access/workloads.ts";
import type { ClusterState, Framework, Order } from "./model.ts";
import type { Store } from "./stores.ts";

/** A user and the ACLs as plain JSON, so that it can cross threads and be part of a response cache key. */
export interface Reader {
  readonly caller: Caller | null;
  readonly acls: {
    readonly permissive: boolean;
    readonly rules: readonly [Action, readonly Rule[]][];
  } | null;
}

const ALL_WORK = ["view_frameworks", "view_tasks", "view_executors", "view_services"] as const;

/** Returns undefined if the user may read everything. */
export function readerOf(acls: Acls | null, caller: Caller | null): Reader | undefined {
  const all = [...ALL_WORK, "use_stores", "manage_tokens"] as const;
  if (all.every((permission) => mayDoToAll(acls, caller, permission))) return undefined;
  return { caller, acls: acls === null ? null : { permissive: acls.permissive, rules: [...acls.rules] } };
}

export function visibleState(state: ClusterState, acls: Acls | null, caller: Caller | null): ClusterState {
  const reader = readerOf(acls, caller);
  return reader === undefined ? state : new ReadFilter(reader).state(state);
}

/** Event kinds that name no framework, task, store or credential. */
const OF_CLUSTER =
  /^(ClusterFounded|FormatRaised|LeaderElected|PolicyChanged|WeightsUpdated|QuotasUpdated|Maintenance.*|Agent(Registered|Disconnected|Unreachable|Removed|Deactivated|Reactivated|DrainStarted|Drained))$/;
const OF_CREDENTIALS = /^(Token|Certificate|AgentClaimed|AgentReleased)/;

export class ReadFilter {
  readonly #caller: Caller | null;
  readonly #acls: Acls | null;
  readonly #seesAllWork: boolean;

  constructor({ caller, acls }: Reader) {
    this.#caller = caller;
    this.#acls = acls === null ? null : { permissive: acls.permissive, rules: new Map(acls.rules) };
    this.#seesAllWork = ALL_WORK.every((permission) => mayDoToAll(this.#acls, caller, permission));
  }

  /** Resource totals still cover the whole cluster. */
  state(state: ClusterState): ClusterState {
    const all = new Map(
      [...state.stores.all].flatMap(([id, store]) => this.#store(store).map((each) => [id, each] as const)),
    );
    const orders = state.orders.filter((order) => this.seesOrder(order));
    const seen = { ...state, orders, stores: { ...state.stores, all, recent: new Map() } };
    if (this.#seesAllWork) return seen;
    const frameworks = this.#frameworks(state.frameworks);
    const agents = [...state.agents].map(([id, agent]) => {
      const isSeen = ([frameworkId]: readonly [Framework["id"], unknown]) => frameworks.has(frameworkId);
      return [
        id,
        {
          ...agent,
          tasks: new Map([...agent.tasks].filter(isSeen)),
          executors: new Map([...agent.executors].filter(isSeen)),
        },
      ] as const;
    });
    return {
      ...seen,
      frameworks,
      completedFrameworks: this.#frameworks(state.completedFrameworks),
      agents: new Map(agents),
      offers: new Map([...state.offers].filter(([, { frameworkId }]) => frameworks.has(frameworkId))),
    };
  }

  seesOrder({ kind, about, via }: Pick<Order, "kind"> & Partial<Order>): boolean {
    if (via !== undefined) return about?.every((path) => this.#sees("view_services", { path })) === true;
    if (OF_CREDENTIALS.test(kind)) return this.#sees("manage_tokens", {});
    return this.#seesAllWork || OF_CLUSTER.test(kind);
  }

  /**
   * Hides events from a restricted user unless they are known to be harmless.
   * @param state used to look up framework owners
   */
  seesEvent(event: { readonly kind: Order["kind"] }, now: ClusterState): boolean {
    const { store, frameworkId, taskId } = event as {
      readonly store?: Pick<Store, "owner" | "name">;
      readonly frameworkId?: Framework["id"];
      readonly taskId?: string;
    };
    if (store !== undefined) return this.#seesWhole(store);
    if (this.seesOrder({ kind: event.kind })) return true;
    if (frameworkId === undefined || taskId === undefined) return false;
    const framework = now.frameworks.get(frameworkId) ?? now.completedFrameworks.get(frameworkId);
    return framework !== undefined && this.#sees("view_tasks", taskSubject(ownerOf(framework), taskId));
  }

  /** Marks are stored as text without ids, so they can be filtered only by kind. */
  seesMark({ kind, text }: { readonly kind: string; readonly text: string }): boolean {
    if (kind === "order" && OF_CREDENTIALS.test(text)) return this.#sees("manage_tokens", {});
    return this.#seesAllWork || kind === "election" || kind === "agent";
  }

  get seesAllWork(): boolean {
    return this.#seesAllWork;
  }

  #sees(permission: Permission, subject: Subject): boolean {
    return isVisible(this.#acls, this.#caller, permission, subject);
  }

  #frameworks(all: ClusterState["frameworks"]): ClusterState["frameworks"] {
    const seen: ClusterState["frameworks"] = new Map();
    for (const [id, framework] of all) {
      const owner = ownerOf(framework);
      if (!this.#sees("view_frameworks", owner)) continue;
      const isSeen = (taskId: string): boolean => this.#sees("view_tasks", taskSubject(owner, taskId));
      seen.set(id, {
        ...framework,
        tasks: new Map([...framework.tasks].filter(([taskId]) => isSeen(taskId))),
        unreachableTasks: new Map([...framework.unreachableTasks].filter(([taskId]) => isSeen(taskId))),
        completedTasks: framework.completedTasks.filter((task) => isSeen(task.id)),
      });
    }
    return seen;
  }

  #seesWhole({ owner, name }: Pick<Store, "owner" | "name">): boolean {
    return this.#sees("use_stores", { principal: owner, ...workloadsOf(name) });
  }

  #store(store: Store): readonly Store[] {
    if (this.#seesWhole(store)) return [store];
    const { workloads } = workloadsOf(store.name);
    if (workloads === undefined) return [];
    if (this.#seesAllWork) return [store];
    const seesPath = (path: string): boolean => this.#sees("view_services", { path });
    const entries = [...store.entries].filter(
      ([key, { value }]) => pathsIn(key, value)?.every(seesPath) === true,
    );
    return [{ ...store, entries: new Map(entries) }];
  }
}

function ownerOf({ spec: { user, principal, name } }: Framework): Subject {
  return { user, ...(principal === null ? {} : { principal }), ...workloadsOf(name) };
}

/**
 * Returns the paths that guard an entry of the services or jobs store. Entries without paths are reached only through
 * other entries.
 */
function pathsIn(key: string, value: string): readonly string[] | null {
  const [kind = ""] = key.split("/", 1);
  const id = key.slice(kind.length + 1);
  if (kind === "wanted" || kind === "failure" || kind === "delay") return [id];
  if (kind === "spec") return [id.slice(0, id.lastIndexOf("@"))];
  if (kind === "instance") return [pathInId("services", id) ?? "/"];
  if (kind === "job") return [pathOfJob(id)];
  if (kind !== "deployment") return [];
  const ids = [...value.matchAll(/"specId":"([^"\\]+)"/g)].map(([, each = "/"]) => each);
  // A compressed deployment does not reveal its paths, so it stays hidden.
  return ids.length === 0 ? null : ids;
}
