// Framework lifecycle: subscribe, update, disconnect, teardown, revive and suppress.

import type { FrameworkId, RoleName } from "../../kernel/ids.ts";
import { gainsPrefix } from "../../migrations/state/token-principals.ts";
import { isBuiltInFramework } from "../built-in/principal.ts";
import type { Command, CommandOf, Context, Subscribe, UpdateFramework } from "../commands.ts";
import type { Event } from "../events.ts";
import { FRAMEWORKS_MAX, ID_CHARACTERS_MAX } from "../limits.ts";
import { after, frameworkOf, offersOf } from "../lookups.ts";
import type { ClusterState, Framework, FrameworkSpec } from "../model.ts";
import { adoptVolumes } from "../named-volumes/decide.ts";
import { checkFrameworkLimit } from "../namespaces/count-limits.ts";
import { opaqueEqual } from "../opaque.ts";
import { unlistedRoles } from "../policy.ts";
import { accepted, type Decision, dropped, partiallyAccepted, rejected } from "./decision.ts";
import { decideFrameworkRemoval } from "./framework-removal.ts";
import { rescind } from "./offers/rescind.ts";

/** Returns the connected framework, or a rejection (400 if unknown, 403 if not connected). */
export function connectedFramework(
  state: ClusterState,
  frameworkId: FrameworkId,
): { readonly framework: Framework } | { readonly rejection: Decision } {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined)
    return { rejection: rejected("framework-unknown", "Framework cannot be found") };
  if (framework.connection.kind === "connected") return { framework };
  return { rejection: rejected("framework-not-connected", "Framework is not subscribed") };
}

export function decideSubscribe(
  state: ClusterState,
  command: Subscribe & Pick<Command, "askedBy">,
): Decision {
  const { frameworkId, spec, suppressedRoles, streamId } = command;
  const known = frameworkId === null ? undefined : state.frameworks.get(frameworkId);
  const error = validateSubscription(state, command, known);
  if (error !== null) return error;
  const adoptions = known === undefined ? [] : adoptVolumes(state, known, spec.principal);
  if (adoptions.length > 0) return partiallyAccepted(adoptions, command);
  const id = frameworkId ?? newFrameworkId(state);
  const event: Event = {
    kind: "FrameworkSubscribed",
    frameworkId: id,
    minted: frameworkId === null,
    spec: known === undefined ? spec : keepImmutable(known.spec, spec),
    suppressedRoles,
    ...constraintsOf(command),
    streamId,
    replacedStreamId: known?.connection.kind === "connected" ? known.connection.streamId : null,
  };
  return accepted([event], { kind: "subscribed", frameworkId: id });
}

function validateSubscription(
  state: ClusterState,
  { frameworkId, spec, suppressedRoles, askedBy }: Subscribe & Pick<Command, "askedBy">,
  known: Framework | undefined,
): Decision | null {
  if (frameworkId !== null && state.completedFrameworks.has(frameworkId)) {
    return rejected("framework-removed", "Framework has been removed");
  }
  const invalid = (message: string) => rejected("subscription-invalid", message);
  if (frameworkId !== null && (frameworkId.length === 0 || frameworkId.length > ID_CHARACTERS_MAX)) {
    return invalid(`A framework id must have 1 to ${ID_CHARACTERS_MAX} characters`);
  }
  const suppressedError = validateSuppressedRoles(spec, suppressedRoles);
  if (suppressedError !== null) return invalid(suppressedError);
  const rolesError = validateListedRoles(state, spec) ?? checkFrameworkLimit(state, spec, known?.spec);
  if (rolesError !== null) return invalid(rolesError);
  if (known === undefined) {
    return state.frameworks.size < FRAMEWORKS_MAX
      ? null
      : invalid(
          `The cluster has reached the limit of ${FRAMEWORKS_MAX} frameworks (FRAMEWORKS_MAX): tear down unused frameworks`,
        );
  }
  // A framework without a principal adopts the authenticated one.
  const mayChange = known.spec.principal === null || gainsPrefix(state, known.spec, spec.principal);
  const adoptsPrincipal = mayChange && spec.principal === askedBy;
  const change = adoptsPrincipal ? null : validateUnchanged("principal", known.spec, spec);
  return change === null ? null : invalid(change);
}

/** Rescinds offers in the roles that the framework leaves. Other offers stay, including those in suppressed roles. */
export function decideUpdateFramework(state: ClusterState, command: UpdateFramework): Decision {
  const framework = frameworkOf(state, command.frameworkId);
  const { frameworkId, spec, suppressedRoles } = command;
  const suppressedError = validateSuppressedRoles(spec, suppressedRoles);
  if (suppressedError !== null)
    return invalidUpdate(`'UpdateFramework' call is not valid: ${suppressedError}`);
  const change =
    validateListedRoles(state, spec) ??
    checkFrameworkLimit(state, spec, framework.spec) ??
    validateUnchanged("user", framework.spec, spec) ??
    validateUnchanged("principal", framework.spec, spec) ??
    validateUnchanged("checkpoint", framework.spec, spec);
  if (change !== null) return invalidUpdate(`FrameworkInfo update is not valid: ${change}`);
  if (isRepeated(state, framework, command)) return dropped();
  const left = offersOf(state, framework).filter(({ role }) => !spec.roles.includes(role));
  return accepted([
    ...rescind(left, "role-left"),
    { kind: "FrameworkUpdated", frameworkId, spec, suppressedRoles, ...constraintsOf(command) },
  ]);
}

/**
 * The built-in frameworks repeat the call while a role gets no offers, in case it was lost. Its event would wake all blocked
 * demand. Other frameworks always get the event, as in Mesos.
 */
function isRepeated(state: ClusterState, framework: Framework, update: UpdateFramework): boolean {
  const settingsOf = ({ spec, offerConstraints, suppressedRoles }: Framework | UpdateFramework) => [
    spec,
    offerConstraints,
    suppressedRoles.toSorted(),
  ];
  return isBuiltInFramework(state, framework.spec) && opaqueEqual(settingsOf(framework), settingsOf(update));
}

function invalidUpdate(message: string): Decision {
  return rejected("subscription-invalid", message);
}

function constraintsOf({
  offerConstraints,
}: Pick<Subscribe, "offerConstraints">): Pick<Subscribe, "offerConstraints"> {
  return offerConstraints === undefined ? {} : { offerConstraints };
}

function validateSuppressedRoles({ roles }: FrameworkSpec, suppressed: readonly RoleName[]): string | null {
  const unknownRoles = suppressed.filter((role) => !roles.includes(role));
  if (unknownRoles.length === 0) return null;
  return `Suppressed roles { ${unknownRoles.join(", ")} } are not contained in the set of roles`;
}

function validateListedRoles({ policy }: ClusterState, { roles }: FrameworkSpec): string | null {
  const unlisted = unlistedRoles(policy, roles);
  return unlisted.length === 0 ? null : `Roles { ${unlisted.join(", ")} } are not in the masters' --roles`;
}

function validateUnchanged(
  field: "user" | "principal" | "checkpoint",
  before: FrameworkSpec,
  after: FrameworkSpec,
): string | null {
  const [from, to] = [String(before[field] ?? ""), String(after[field] ?? "")];
  if (from === to) return null;
  return `Updating 'FrameworkInfo.${field}' is unsupported; attempted to update from '${from}' to '${to}'`;
}

/** Silently keeps the previous `user` and `checkpoint`. */
function keepImmutable(before: FrameworkSpec, after: FrameworkSpec): FrameworkSpec {
  if (before.user === after.user && before.checkpoint === after.checkpoint) return after;
  const { user, checkpoint } = before;
  return { ...after, user, checkpoint, wire: { ...after.wire, user, checkpoint } };
}

function newFrameworkId(state: ClusterState): FrameworkId {
  const number = String(state.minted.frameworks).padStart(4, "0");
  return `${state.clusterId}-${number}` as FrameworkId;
}

/** Removes a framework without a failover timeout immediately. Ignores the closing of a replaced stream. */
export function decideDisconnect(
  state: ClusterState,
  { frameworkId, streamId }: CommandOf<"disconnect-framework">,
  context: Context,
): Decision {
  const framework = state.frameworks.get(frameworkId);
  if (framework?.connection.kind !== "connected" || framework.connection.streamId !== streamId) {
    return dropped();
  }
  const { failoverTimeoutMs } = framework.spec;
  if (failoverTimeoutMs <= 0) return decideFrameworkRemoval(state, framework, "failover-timeout", context);
  const deadline = after(context.now, failoverTimeoutMs);
  return accepted([{ kind: "FrameworkDisconnected", frameworkId, streamId, deadline }]);
}

export function decideTeardown(
  state: ClusterState,
  { frameworkId, cause = "teardown" }: CommandOf<"teardown">,
  context: Context,
): Decision {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined) return rejected("framework-unknown", "Framework cannot be found");
  return decideFrameworkRemoval(state, framework, cause, context);
}

/** Drops the whole call if it names a role that the framework does not have. */
export function decideRevive(state: ClusterState, command: CommandOf<"revive">, context: Context): Decision {
  const roles = resolveRoles(frameworkOf(state, command.frameworkId), command.roles);
  if (roles.length === 0) return dropped();
  context.samples?.onRevive(command.frameworkId, roles, command.samples ?? [], context.now);
  return accepted([{ kind: "FrameworkRevived", frameworkId: command.frameworkId, roles }]);
}

/** Outstanding offers are not rescinded. */
export function decideSuppress(state: ClusterState, command: CommandOf<"suppress">): Decision {
  const framework = frameworkOf(state, command.frameworkId);
  const { suppressedRoles } = framework;
  const roles = resolveRoles(framework, command.roles);
  const newlySuppressed = roles.filter((role) => !suppressedRoles.includes(role));
  if (newlySuppressed.length === 0) return dropped();
  return accepted([
    { kind: "FrameworkSuppressed", frameworkId: command.frameworkId, roles: newlySuppressed },
  ]);
}

function resolveRoles(framework: Framework, roles: readonly RoleName[]): readonly RoleName[] {
  const { roles: own } = framework.spec;
  if (roles.length === 0) return own;
  return roles.every((role) => own.includes(role)) ? [...new Set(roles)] : [];
}
