// Hides the names of other namespaces in a state that is filtered for a member. The allocator stays complete, because
// explanations run it, so whatever is derived from it must pass through these functions.
import type { Resources } from "../../allocator/index.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import { parseMeta, serializeMeta } from "../../placement/resources/metadata.ts";
import type { ClusterState } from "../model.ts";

/** Replaces the name of a role or framework that the member may not view. */
export const HIDDEN_NAME = "(other)";

export interface MemberState extends ClusterState {
  readonly canViewRole: (role: string) => boolean;
}

export function isMemberState(state: ClusterState): state is MemberState {
  return "canViewRole" in state;
}

export function canViewRole(state: ClusterState, role: string): boolean {
  return !isMemberState(state) || state.canViewRole(role);
}

export function visibleRoleName(state: ClusterState, role: string): string {
  return canViewRole(state, role) ? role : HIDDEN_NAME;
}

/** Keeps the amounts, and the fact that they are reserved. */
export function withoutHiddenReservations(state: ClusterState, resources: Resources): Resources {
  if (!isMemberState(state)) return resources;
  return resources.map((resource) => {
    const { reservations = [], disk: _disk, ...meta } = parseMeta(resource.meta);
    if (reservations.every(({ role }) => state.canViewRole(role))) return resource;
    const hidden = [{ type: reservations[0]?.type ?? "STATIC", role: HIDDEN_NAME }];
    return { ...resource, meta: serializeMeta({ ...meta, reservations: hidden }) };
  });
}

/** The lists of a report that have one item for each role of its framework. */
const LISTS_BY_OWN_ROLE: ReadonlySet<string> = new Set(["reasons", "own", "parts"]);

/** Replaces hidden roles and framework ids anywhere in a report, so that new fields are covered too. */
export function withoutHiddenNames<Report>(state: ClusterState, report: Report): Report {
  return isMemberState(state) ? (hideNames(state, report, "") as Report) : report;
}

function hideNames(state: MemberState, value: unknown, field: string): unknown {
  if (typeof value === "string") return isHiddenName(state, value, field) ? HIDDEN_NAME : value;
  if (isResources(value)) return withoutHiddenReservations(state, value);
  if (Array.isArray(value)) {
    const isOwn = (item: unknown): boolean =>
      !isMessageObject(item) ||
      typeof item.role !== "string" ||
      state.canViewRole(item.role) ||
      !(LISTS_BY_OWN_ROLE.has(field) || "levels" in item);
    return value.filter(isOwn).map((item) => hideNames(state, item, field));
  }
  if (!isMessageObject(value)) return value;
  // A sorter's entry is named after a role or a framework id.
  const isStanding = "weightedShare" in value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [
      name,
      hideNames(state, part, isStanding && name === "name" ? "role" : name),
    ]),
  );
}

function isHiddenName(state: MemberState, name: string, field: string): boolean {
  const frameworks: ReadonlyMap<string, unknown> = state.frameworks;
  const completed: ReadonlyMap<string, unknown> = state.completedFrameworks;
  const allocated: ReadonlyMap<string, unknown> = state.allocator.frameworks;
  if (frameworks.has(name) || completed.has(name)) return false;
  if (allocated.has(name) || /frameworkId$/i.test(field)) return true;
  return /roles?$/i.test(field) && !state.canViewRole(name);
}

function isResources(value: unknown): value is Resources {
  return Array.isArray(value) && isMessageObject(value[0]) && typeof value[0].meta === "string";
}
