// Determines the Mesos roles that a run spec may use: the framework's default role, or the name of its top-level group.
// In a namespace, these are the namespace's role and its child roles.

import { confinedRole, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import { isTopLevel, topLevelNameOf } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState } from "../../model.ts";
import type { DefinitionSettings } from "../settings.ts";

export interface Roles {
  /** Used if the definition has no role. */
  readonly default: string;
  readonly allowed: ReadonlySet<string>;
  /** The run spec's namespace, whose child roles are allowed too. */
  readonly namespace?: string;
  /** The run spec's current role. */
  readonly previous?: string;
  /** Existing reservations retain the old role, so changing the role of a run spec with volumes requires `force`. */
  readonly force: boolean;
}

/** @param options.enforced the group's `enforceRole` from the same request, which overrides the stored value */
export function rolesFor(
  id: PathId,
  desired: DesiredState,
  settings: DefinitionSettings,
  options: { readonly force?: boolean; readonly enforced?: boolean | undefined } = {},
): Roles {
  const { namespaces, newGroupEnforceRole } = settings;
  const mesosRole = confinedRole(id, settings.mesosRole, namespaces);
  const force = options.force ?? false;
  const previous = desired.specs.get(id)?.definition.role;
  const namespace = namespaceOf(id, namespaces);
  if (namespace !== undefined) {
    const allowed = new Set([namespace, previous ?? namespace]);
    return { default: namespace, allowed, namespace, ...(previous === undefined ? {} : { previous }), force };
  }
  const top = topLevelNameOf(id) ?? "";
  if (isTopLevel(id)) return { default: mesosRole, allowed: new Set([mesosRole]), force };
  const group = desired.groups.get(`/${top}`);
  const isEnforced =
    options.enforced ?? (group === undefined ? newGroupEnforceRole === "top" : group.enforceRole === true);
  const allowed = new Set(isEnforced ? [top] : [mesosRole, top]);
  return {
    default: isEnforced ? top : mesosRole,
    allowed: previous === undefined ? allowed : allowed.add(previous),
    ...(previous === undefined ? {} : { previous }),
    force,
  };
}
