// Determines the Mesos roles that a run spec may use: the framework's default role, or the name of its top-level group.
import type { DesiredState } from "../../model.ts";
import { isTopLevel, topLevelNameOf } from "../paths.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { PathId } from "../types.ts";

export interface Roles {
  /** Used if the definition has no role. */
  readonly default: string;
  readonly allowed: ReadonlySet<string>;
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
  const { mesosRole, newGroupEnforceRole } = settings;
  const force = options.force ?? false;
  const top = topLevelNameOf(id) ?? "";
  if (isTopLevel(id)) return { default: mesosRole, allowed: new Set([mesosRole]), force };
  const group = desired.groups.get(`/${top}`);
  const isEnforced =
    options.enforced ?? (group === undefined ? newGroupEnforceRole === "top" : group.enforceRole === true);
  const previous = desired.specs.get(id)?.definition.role;
  const allowed = new Set(isEnforced ? [top] : [mesosRole, top]);
  return {
    default: isEnforced ? top : mesosRole,
    allowed: previous === undefined ? allowed : allowed.add(previous),
    ...(previous === undefined ? {} : { previous }),
    force,
  };
}
