// Queries for cluster-wide lists. They are plain data because another thread may serve them.
import type { Reader } from "../../state/read-filter.ts";
import type { Format } from "../http/formats.ts";

/** All of GET_STATE, or one of its parts. */
export type ListName = "state" | "agents" | "frameworks" | "executors" | "tasks";

export type ListQuery =
  /** A message within a MasterResponse. */
  | { readonly kind: "message"; readonly name: ListName; readonly format: Format }
  | { readonly kind: "state" | "summary" }
  /** One item, selected by its id, or all items if the id is null. */
  | { readonly kind: "slaves" | "frameworks"; readonly id: string | null }
  /** `/slaves` without the lists of resources, whose length follows the number of tasks. */
  | { readonly kind: "agent-totals" }
  | { readonly kind: "tasks"; readonly page: TasksQuery }
  /** A complete MasterResponse, or the body of `/roles`. */
  | { readonly kind: "roles"; readonly form: Format | "legacy" };

/** Selects one page of the task list. */
export interface TasksQuery {
  readonly limit: number;
  readonly offset: number;
  /** Oldest first. */
  readonly isAscending: boolean;
  /** Null matches any id. */
  readonly frameworkId: string | null;
  readonly taskId: string | null;
  /** Set for a member, whose pages would otherwise be filled with tasks that the filter removes. */
  readonly reader?: Reader;
}

/** Returns the key that identifies a repeated query, or null for a query whose pages are not worth caching. */
export function seriesOf(query: ListQuery): string | null {
  const isFullList = query.kind !== "tasks" && query.kind !== "roles" && !selectsOne(query);
  return isFullList ? JSON.stringify(query) : null;
}

function selectsOne(query: ListQuery): boolean {
  return "id" in query && query.id !== null;
}
