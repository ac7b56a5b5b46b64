// Wraps the services with one client's rights. Apps, pods and groups that the client may not view are hidden, and a
// change that touches a forbidden path is rejected entirely.
import { err, type Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { rollbackTarget } from "../core/healthy-versions.ts";
import { isSameValue } from "../core/same-value.ts";
import { countOf, isSameConfig } from "../core/spec.ts";
import { keysOfChanges } from "../definitions/changed-map.ts";
import { parentsOf, ROOT } from "../definitions/paths.ts";
import type { Refusal } from "../definitions/refusal.ts";
import type { PathId } from "../definitions/types.ts";
import type { Group, RunSpec, ServicesState, Wanted } from "../model.ts";
import type { Changed, ChangeOptions, Killed, KillOptions, Locked, Services } from "../parts.ts";
import { type LaunchNeeds, needsOfSpec } from "./launch-needs.ts";
import type { Rights } from "./rights.ts";

/** The part of `Services` that handlers use, with authorization failures added to the results. */
export interface UsedServices extends Pick<Services, "state" | "resetDelay"> {
  change<Refused>(
    change: (wanted: Wanted, version: string) => Result<Wanted, Refused>,
    options?: ChangeOptions,
  ): Promise<Result<Changed, Refused | Locked | Refusal>>;
  kill(instanceIds: readonly string[], options?: KillOptions): Promise<Result<Killed, Locked | Refusal>>;
  cancelDeployment(
    id: string,
    options: { readonly force: boolean },
  ): Promise<Result<Changed | undefined, Locked | Refusal>>;
}

export class RestrictedServices implements UsedServices {
  readonly #services: Services;
  readonly #rights: Rights;
  #seen: { readonly of: ServicesState; readonly state: ServicesState } | undefined;

  constructor(services: Services, rights: Rights) {
    this.#services = services;
    this.#rights = rights;
  }

  state(): ServicesState {
    const all = this.#services.state();
    const { maySee, seesAll } = this.#rights;
    if (seesAll) return all;
    if (this.#seen?.of !== all) this.#seen = { of: all, state: seenOf(all, maySee) };
    return this.#seen.state;
  }

  /**
   * The core decides synchronously, so a change with a Unix user that is not yet authorized is retried after the
   * masters respond.
   */
  async change<Refused>(
    change: (wanted: Wanted, version: string) => Result<Wanted, Refused>,
    options: ChangeOptions = {},
  ): Promise<Result<Changed, Refused | Locked | Refusal>> {
    const { restart = [] } = options;
    let needs = needsOfAll([]);
    let isComplete = true;
    const about: PathId[] = [];
    // Filled in when the core applies the change, before it writes the record.
    const record = { action: "restarted service", about };
    const authorized = (wanted: Wanted, version: string): Result<Wanted, Refused | Refusal> => {
      const next = change(wanted, version);
      if (!next.ok) return next;
      for (const id of new Set([...changedIn(wanted, next.value), ...restart])) about.push(id);
      if (restart.length === 0) record.action = actionOf(wanted, next.value);
      const forbidden = this.#objection(about);
      if (forbidden !== undefined) return err(forbidden);
      needs = needsOfAll(launchedBy(wanted, next.value, restart));
      isComplete = this.#rights.knows(needs);
      const objection = this.#rights.refusalToLaunch(needs);
      return objection === undefined ? next : err(objection);
    };
    const changed = await this.#audited(record, () => this.#services.change(authorized, options));
    if (isComplete) return changed;
    await this.#rights.askAbout(needs);
    return await this.change(change, options);
  }

  async kill(
    instanceIds: readonly string[],
    options?: KillOptions,
  ): Promise<Result<Killed, Locked | Refusal>> {
    const { instances } = this.#services.state();
    const about = [...new Set(instanceIds.flatMap((id) => instances.get(id)?.specId ?? []))];
    const objection = this.#objection(about);
    if (objection !== undefined) return err(objection);
    return await this.#audited({ action: "killed instances of", about }, () =>
      this.#services.kill(instanceIds, options),
    );
  }

  async cancelDeployment(
    id: string,
    options: { readonly force: boolean },
  ): Promise<Result<Changed | undefined, Locked | Refusal>> {
    const { deployments, versions } = this.#services.state();
    const deployment = deployments.get(id);
    const previous = options.force ? [] : [...(deployment?.before.values() ?? [])];
    const restored = previous.map((spec) => spec && rollbackTarget(versions, spec));
    const needs = needsOfAll(restored);
    const about = [...(deployment?.after.keys() ?? [])];
    await this.#rights.askAbout(needs);
    const objection = this.#objection(about) ?? this.#rights.refusalToLaunch(needs);
    if (objection !== undefined) return err(objection);
    return await this.#audited(
      { action: options.force ? "cancelled the deployment of" : "rolled back", about },
      () => this.#services.cancelDeployment(id, options),
    );
  }

  resetDelay(specId: PathId): boolean {
    return this.#objection([specId]) === undefined && this.#services.resetDelay(specId);
  }

  #audited<Value>(record: Omit<UserRequest, "principal">, act: () => Value): Value {
    const { principal } = this.#rights;
    if (principal === null || this.#services.onBehalfOf === undefined) return act();
    return this.#services.onBehalfOf(Object.assign(record, { principal }), act);
  }

  #objection(ids: readonly PathId[]): Refusal | undefined {
    const id = ids.find((each) => !this.#rights.mayChange(each));
    return id === undefined ? undefined : this.#rights.refusalToChange(id);
  }
}

function actionOf(wanted: Wanted, next: Wanted): string {
  const ids = differing(wanted.specs, next.specs);
  return ids.length > 0 && ids.every((id) => !next.specs.has(id)) ? "deleted service" : "changed service";
}

/** Returns the run specs for which the change launches instances. Scaling down launches none. */
function launchedBy(
  wanted: Wanted,
  next: Wanted,
  restart: readonly PathId[],
): readonly (RunSpec | undefined)[] {
  const launched = differing(wanted.specs, next.specs).filter((id) => {
    const [old, spec] = [wanted.specs.get(id), next.specs.get(id)];
    return (
      old === undefined || spec === undefined || countOf(spec) > countOf(old) || !isSameConfig(old, spec)
    );
  });
  return [...launched, ...restart].map((id) => next.specs.get(id));
}

function needsOfAll(specs: readonly (RunSpec | undefined)[]): LaunchNeeds {
  const all = specs.flatMap((spec) => (spec === undefined ? [] : [needsOfSpec(spec)]));
  return { users: all.flatMap(({ users }) => users), secrets: all.flatMap(({ secrets }) => secrets) };
}

/** Returns the ids of changed apps, pods and groups. An ancestor group counts only if its own settings changed. */
function changedIn(wanted: Wanted, next: Wanted): readonly PathId[] {
  const specs = differing(wanted.specs, next.specs);
  const groups = differing(wanted.groups, next.groups);
  const around = new Set([...specs, ...groups].flatMap(parentsOf));
  const isAsked = (id: PathId): boolean =>
    !around.has(id) || !isTouched(wanted.groups.get(id), next.groups.get(id));
  return [...specs, ...groups.filter(isAsked)];
}

function differing<Value>(
  old: ReadonlyMap<PathId, Value>,
  next: ReadonlyMap<PathId, Value>,
): readonly PathId[] {
  return [...keysOfChanges(old, next)].filter((id) => old.get(id) !== next.get(id));
}

/** True if the group was only created, deleted or given a new version because of its contents. */
function isTouched(old: Group | undefined, next: Group | undefined): boolean {
  if (old === undefined || next === undefined) return true;
  return isSameValue({ ...old, version: next.version }, next);
}

function seenOf(state: ServicesState, maySee: (id: PathId) => boolean): ServicesState {
  const { wanted, deployments, instances } = state;
  const specs = only(wanted.specs, maySee);
  const around = new Set([ROOT, ...[...specs.keys()].flatMap(parentsOf)]);
  const groups = only(wanted.groups, (id) => around.has(id) || maySee(id));
  const instancesOf = only(state.instancesOf, maySee);
  return {
    ...state,
    wanted: { groups, specs },
    versions: only(state.versions, maySee),
    instances: new Map([...instances].filter(([, { specId }]) => instancesOf.has(specId))),
    instancesOf,
    deployments: new Map([...deployments].filter(([, { after }]) => [...after.keys()].every(maySee))),
    delays: only(state.delays, maySee),
    lastFailures: only(state.lastFailures, maySee),
    offers: only(state.offers, maySee),
  };
}

function only<Value>(
  all: ReadonlyMap<PathId, Value>,
  isMeant: (id: PathId) => boolean,
): ReadonlyMap<PathId, Value> {
  return new Map([...all].filter(([id]) => isMeant(id)));
}
