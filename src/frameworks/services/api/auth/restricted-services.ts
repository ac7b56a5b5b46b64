// Wraps the services with one client's rights. Apps, pods and groups that the client may not view are hidden, and a
// change that touches a forbidden path is rejected entirely.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { deferred } from "../../../../kernel/deferred.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { UserRequest } from "../../../../kernel/user-request.ts";
import type { Now } from "../../../runtime/steady-time.ts";
import type { LaunchRequirements } from "../../../shared/auth/launch-requirements.ts";
import type { Rights } from "../../../shared/auth/rights.ts";
import { parentsOf } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Release, ReleaseAmendment } from "../../core/applications/model.ts";
import { pathsOf } from "../../core/applications/parts.ts";
import { rollbackTargets } from "../../core/deployments/rollback-targets.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import { changedIds } from "../../definitions/edits/overlay-map.ts";
import type {
  CancelOptions,
  ChangeOptions,
  ChangeResult,
  DeploymentConflict,
  KillOptions,
  KillResult,
  MemberRequest,
  Promotion,
  PromotionRefusal,
  RebalancePlan,
  Services,
} from "../../interfaces.ts";
import type { DesiredState, Group, RunSpec, ServicesState } from "../../model.ts";
import { launchedBy } from "../guards/namespaces.ts";
import { requirementsOfSpec } from "./launch-requirements.ts";
import { visibleDesiredState, visibleState } from "./visible-state.ts";

/** The part of `Services` that handlers use, with authorization failures added to the results. */
export interface HandlerServices
  extends Pick<
    Services,
    | "state"
    | "now"
    | "resetDelay"
    | "claims"
    | "checkReplacement"
    | "refreshAgents"
    | "rebalance"
    | "releases"
    | "quarantine"
    | "amendRelease"
  > {
  /** Includes what the client may not view, for conflict checks. A response must not reveal it. */
  unrestrictedState?(): ServicesState;
  change<ChangeError>(
    change: (desired: DesiredState, version: string) => Result<DesiredState, ChangeError>,
    options?: ChangeOptions,
  ): Promise<Result<ChangeResult, ChangeError | DeploymentConflict | Rejection>>;
  kill(
    instanceIds: readonly string[],
    options?: KillOptions,
  ): Promise<Result<KillResult, DeploymentConflict | Rejection>>;
  changeMember(request: MemberRequest): Promise<string | Rejection | undefined>;
  cancelDeployment(
    id: string,
    options: CancelOptions,
  ): Promise<Result<ChangeResult | undefined, DeploymentConflict | Rejection>>;
  promote(
    specId: PathId,
    options: { readonly force: boolean },
  ): Promise<Result<Promotion, PromotionRefusal | Rejection>>;
}

const OUTSIDE_NAMESPACES = createRejection(
  403,
  "Permission denied: the change affects services outside your namespaces",
);

export class RestrictedServices implements HandlerServices {
  readonly #services: Services;
  readonly #rights: Rights;
  #cachedView: { readonly of: ServicesState; readonly state: ServicesState } | undefined;

  constructor(services: Services, rights: Rights) {
    this.#services = services;
    this.#rights = rights;
  }

  get claims(): Services["claims"] {
    return this.#services.claims;
  }

  get checkReplacement(): Services["checkReplacement"] {
    return this.#services.checkReplacement;
  }

  get releases(): Services["releases"] {
    return this.#services.releases;
  }

  get quarantine(): Services["quarantine"] {
    return this.#services.quarantine;
  }

  unrestrictedState(): ServicesState {
    return this.#services.state();
  }

  now(): Now {
    return this.#services.now();
  }

  state(): ServicesState {
    const all = this.#services.state();
    if (this.#rights.mayViewAll && this.#rights.mayChangeAll) return all;
    if (this.#cachedView?.of !== all) this.#cachedView = { of: all, state: visibleState(all, this.#rights) };
    return this.#cachedView.state;
  }

  /**
   * The core cannot wait during a change. If the change needs a Unix user whose authorization is not cached, this
   * method asks the masters and then retries the change.
   */
  async change<ChangeError>(
    change: (desired: DesiredState, version: string) => Result<DesiredState, ChangeError>,
    options: ChangeOptions = {},
  ): Promise<Result<ChangeResult, ChangeError | DeploymentConflict | Rejection>> {
    const { restart = [] } = options;
    let requirements = combinedRequirements([]);
    const abandoned = deferred<undefined>();
    const affectedPaths: PathId[] = [];
    // Filled in when the core applies the change, before it writes the record.
    const record = { action: "restarted service", about: affectedPaths };
    const authorized = (
      desired: DesiredState,
      version: string,
    ): Result<DesiredState, ChangeError | Rejection> => {
      const preview = this.#rights.isMember
        ? this.#previewForMember(desired, (visible) => change(visible, version))
        : undefined;
      if (preview?.ok === false) return preview;
      const next = change(desired, version);
      if (!next.ok) return next;
      for (const id of new Set([...changedPaths(desired, next.value), ...restart])) affectedPaths.push(id);
      if (restart.length === 0 || options.release !== undefined)
        record.action = options.rollback ? "rolled back" : actionOf(desired, next.value);
      const isHidden = this.#rights.isMember && !affectedPaths.every(this.#rights.mayView);
      const forbidden = isHidden ? OUTSIDE_NAMESPACES : this.#checkChanges(affectedPaths);
      if (forbidden !== undefined) return err(forbidden);
      requirements = combinedRequirements(launchedBy(desired, next.value, restart));
      if (!this.#rights.hasUserVerdicts(requirements)) abandoned.resolve(undefined);
      const rejection = this.#rights.checkLaunch(requirements);
      return rejection === undefined ? next : err(rejection);
    };
    const changing = this.#audited(record, () => this.#services.change(authorized, options));
    // An abandoned attempt has changed nothing, so it does not wait for the writes of earlier steps.
    const changed = await Promise.race([abandoned.promise, changing]);
    if (changed !== undefined) return changed;
    await this.#rights.loadUserVerdicts(requirements);
    return await this.change(change, options);
  }

  async kill(
    instanceIds: readonly string[],
    options?: KillOptions,
  ): Promise<Result<KillResult, DeploymentConflict | Rejection>> {
    const { instances } = this.#services.state();
    const affectedPaths = [...new Set(instanceIds.flatMap((id) => instances.get(id)?.specId ?? []))];
    const rejection = this.#checkChanges(affectedPaths);
    if (rejection !== undefined) return err(rejection);
    return await this.#audited({ action: "killed instances of", about: affectedPaths }, () =>
      this.#services.kill(instanceIds, options),
    );
  }

  async amendRelease(release: Release, amendment: ReleaseAmendment): Promise<boolean> {
    if (this.#checkChanges(pathsOf(release)) !== undefined) return false;
    const about = amendment.kind === "renew" ? [release.application] : Object.keys(release.before);
    const action = amendment.kind === "renew" ? "renewed the expiry of" : "rolled back";
    return (
      (await this.#audited({ action, about }, () => this.#services.amendRelease?.(release, amendment))) ===
      true
    );
  }

  /** Replacing a member changes its volumes, so it needs the rights to mount them. */
  async changeMember(request: MemberRequest): Promise<string | Rejection | undefined> {
    const { instances, desired } = this.#services.state();
    const about = [instances.get(request.instanceId)?.specId ?? "/"];
    const { volumes } = combinedRequirements(
      request.action === "replace" ? about.map((id) => desired.specs.get(id)) : [],
    );
    const rejection =
      this.#checkChanges(about) ?? this.#rights.checkLaunch({ users: [], secrets: [], volumes });
    const what = instances.get(request.instanceId)?.member ? "a member" : "an instance";
    const action = `${request.action === "replace" ? "replaced" : "restarted"} ${what} of`;
    return rejection ?? (await this.#audited({ action, about }, () => this.#services.changeMember(request)));
  }

  async cancelDeployment(
    id: string,
    options: CancelOptions,
  ): Promise<Result<ChangeResult | undefined, DeploymentConflict | Rejection>> {
    const state = this.#services.state();
    const deployment = state.deployments.get(id);
    const isWhole = options.specId === undefined;
    if (deployment === undefined) return ok(undefined);
    if (isWhole && this.#rights.isMember && !this.state().deployments.has(id)) return ok(undefined);
    const targets = rollbackTargets(state, deployment, options);
    const requirements = combinedRequirements([...targets.values()]);
    const affectedPaths = [...(isWhole ? deployment.after : targets).keys()];
    if (this.#rights.isMember && !affectedPaths.every(this.#rights.mayView)) return err(OUTSIDE_NAMESPACES);
    await this.#rights.loadUserVerdicts(requirements);
    const rejection = this.#checkChanges(affectedPaths) ?? this.#rights.checkLaunch(requirements);
    if (rejection !== undefined) return err(rejection);
    return await this.#audited(
      { action: options.force ? "cancelled the deployment of" : "rolled back", about: affectedPaths },
      () => this.#services.cancelDeployment(id, options),
    );
  }

  async promote(
    specId: PathId,
    options: { readonly force: boolean },
  ): Promise<Result<Promotion, PromotionRefusal | Rejection>> {
    const rejection = this.#checkChanges([specId]);
    if (rejection !== undefined) return err(rejection);
    return await this.#audited({ action: "promoted the canaries of", about: [specId] }, () =>
      this.#services.promote(specId, options),
    );
  }

  async refreshAgents(): Promise<void> {
    await this.#services.refreshAgents?.();
  }

  /** Leaves out the services that the client may not change. */
  async rebalance(specIds: readonly PathId[], options: { readonly dryRun: boolean }): Promise<RebalancePlan> {
    const plan = await this.#services.rebalance(specIds.filter(this.#rights.mayChange), { dryRun: true });
    const about = [...new Set(plan.moves.map(({ service }) => service))];
    if (options.dryRun || about.length === 0) return plan;
    const { moves } = await this.#audited({ action: "rebalanced", about }, () =>
      this.#services.rebalance(about, options),
    );
    return { ...plan, moves };
  }

  resetDelay(specId: PathId): boolean {
    return this.#checkChanges([specId]) === undefined && this.#services.resetDelay(specId);
  }

  /** Applies a change to only what the member may view, so that its errors reveal nothing about other services. */
  #previewForMember<ChangeError>(
    desired: DesiredState,
    change: (visible: DesiredState) => Result<DesiredState, ChangeError>,
  ): Result<DesiredState, ChangeError | Rejection> {
    const { mayView } = this.#rights;
    const visible = visibleDesiredState(desired, mayView);
    const next = change(visible);
    if (!next.ok) return next;
    const ids = changedPaths(visible, next.value);
    const added = ids.flatMap((id) =>
      dependenciesIn(next.value, id).filter((each) => !dependenciesIn(visible, id).includes(each)),
    );
    const hidden = added.find((id) => !mayView(id));
    const rejection =
      this.#checkChanges(ids) ?? (hidden === undefined ? undefined : this.#rights.checkView(hidden));
    return rejection === undefined ? next : err(rejection);
  }

  #audited<Value>(record: Omit<UserRequest, "principal">, act: () => Value): Value {
    const { principal } = this.#rights;
    if (principal === null || this.#services.onBehalfOf === undefined) return act();
    return this.#services.onBehalfOf(Object.assign(record, { principal }), act);
  }

  #checkChanges(ids: readonly PathId[]): Rejection | undefined {
    const id = ids.find((each) => !this.#rights.mayChange(each));
    return id === undefined ? undefined : this.#rights.checkChange(id);
  }
}

function dependenciesIn({ specs, groups }: DesiredState, id: PathId): readonly PathId[] {
  const spec = specs.get(id);
  return spec === undefined ? (groups.get(id)?.dependencies ?? []) : settingsOf(spec).dependencies;
}

function actionOf(desired: DesiredState, next: DesiredState): string {
  const ids = changedIds(desired.specs, next.specs);
  return ids.length > 0 && ids.every((id) => !next.specs.has(id)) ? "deleted service" : "changed service";
}

export function combinedRequirements(specs: readonly (RunSpec | undefined)[]): LaunchRequirements {
  const all = specs.flatMap((spec) => (spec === undefined ? [] : [requirementsOfSpec(spec)]));
  return {
    users: all.flatMap(({ users }) => users),
    usersByPath: all.flatMap(({ usersByPath = [] }) => usersByPath),
    secrets: all.flatMap(({ secrets }) => secrets),
    volumes: all.flatMap(({ volumes }) => volumes),
  };
}

/** Returns the ids of changed apps, pods and groups. An ancestor group counts only if its own settings changed. */
function changedPaths(desired: DesiredState, next: DesiredState): readonly PathId[] {
  const specs = changedIds(desired.specs, next.specs);
  const groups = changedIds(desired.groups, next.groups);
  const ancestors = new Set([...specs, ...groups].flatMap(parentsOf));
  const isExplicit = (id: PathId): boolean =>
    !ancestors.has(id) || !isImplicitChange(desired.groups.get(id), next.groups.get(id));
  return [...specs, ...groups.filter(isExplicit)];
}

/** True if the group was only created, deleted or given a new version because of its contents. */
function isImplicitChange(old: Group | undefined, next: Group | undefined): boolean {
  if (old === undefined || next === undefined) return true;
  return isDeepEqual({ ...old, version: next.version }, next);
}
