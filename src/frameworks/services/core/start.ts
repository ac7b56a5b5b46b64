// Puts the services core on the step driver, and offers its operations to the API.

import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { toError } from "../../../kernel/errors.ts";
import { ok, type Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { StepDriver } from "../../runtime/driver.ts";
import { CHANGE_KEYS_MAX } from "../../runtime/limits.ts";
import type { Now } from "../../runtime/steady-time.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/pure.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type {
  CancelOptions,
  ChangeOptions,
  ChangeResult,
  CheckReplacement,
  DeploymentConflict,
  KillOptions,
  KillResult,
  MarathonEvent,
  MemberRequest,
  Promotion,
  PromotionRefusal,
  RebalancePlan,
  ReplacementCheck,
} from "../interfaces.ts";
import type { DesiredState, ServicesState } from "../model.ts";
import type { Action } from "./actions.ts";
import { adopt, classify } from "./adoption/adopt.ts";
import { adjustToRestore } from "./adoption/restored-entries.ts";
import { amendRelease, commit, handleCommit } from "./applications/commit.ts";
import type { Commit, Release, ReleaseAmendment } from "./applications/model.ts";
import { removableReleases } from "./applications/records.ts";
import { startRelease } from "./applications/start-release.ts";
import { autoscale } from "./autoscaling/autoscale.ts";
import { type Core, guardSpec, instancesOf, newCore, snapshotOf } from "./core.ts";
import { promote } from "./deployments/canaries.ts";
import {
  cancelDeployment,
  changeDesiredState,
  killInstances,
  pathsWithMoreWork,
} from "./deployments/change.ts";
import { type Input, nameOfInput } from "./inputs.ts";
import { clearDelay } from "./instances/backoff.ts";
import { agentOf } from "./instances/instances.ts";
import { checkInvariants } from "./invariants.ts";
import { handleSetAside } from "./members/replacement.ts";
import { changeMember } from "./members/requests.ts";
import { needsVolumes } from "./offers/volume-offers.ts";
import type {
  AutoscaledSpec,
  CorePorts,
  LiveState,
  RunningServices,
  StartServices,
  UsageReport,
} from "./ports.ts";
import { budgetsOf } from "./preemption/budgets.ts";
import { demandOf } from "./preemption/demand.ts";
import { startMoves } from "./spread/moves.ts";
import { planRebalance } from "./spread/rebalance.ts";
import { keyOf, type StateEntry } from "./state/entries.ts";
import { load } from "./state/load.ts";
import { checkQuarantine } from "./state/quarantine.ts";
import { removableVersions } from "./state/versions.ts";
import { finishStep, handleInput } from "./step.ts";

export const startServices: StartServices = (ports, entries) => new CoreServices(ports, entries);

class CoreServices implements RunningServices {
  readonly adopter: Adopter = {
    classify: (task) => classify(this.core, task),
    adopt: (survivors) => this.driver.run(() => adopt(this.core, survivors)),
  };
  readonly checkReplacement: CheckReplacement | undefined;
  private readonly ports: CorePorts;
  private readonly core: Core;
  private readonly listeners = new Set<(event: MarathonEvent) => void>();
  private readonly driver: StepDriver<Core, Input, StateEntry, Action>;
  private cachedState: ServicesState | undefined;

  constructor(ports: CorePorts, entries: Iterable<StateEntry>) {
    const core = newCore(ports.random, ports);
    this.ports = ports;
    this.checkReplacement = ports.checkReplacement;
    this.core = Object.assign(core, ports.clock.now(), { restore: ports.restore });
    core.namespaces = ports.namespaces ?? core.namespaces;
    for (const each of [core.offerControl, core.reconciler]) each.isPeriodic = ports.isReliable !== true;
    core.servicePorts.reserve(ports.reservedPorts ?? []);
    load(core, adjustToRestore(core, entries));
    this.driver = new StepDriver<Core, Input, StateEntry, Action>(
      {
        begin: (now, guard, user) => Object.assign(core, now, { guard, user }),
        handle: handleInput,
        onTimer: () => handleInput(core, { kind: "time" }),
        finish: () => {
          this.cachedState = undefined;
          return finishStep(core);
        },
        wakeInMs: ({ nowMs }) => (core.timers.next() ?? Number.POSITIVE_INFINITY) - nowMs,
        perform: (actions) => {
          for (const action of actions) this.send(action);
        },
        check: () => checkInvariants(core),
        history: (isCrowded, { wallMs }) => [
          ...removableReleases(core, isCrowded, wallMs),
          ...removableVersions(core, isCrowded, wallMs),
        ],
        nameOf: nameOfInput,
        batchEntriesMax: CHANGE_KEYS_MAX,
        batchesInputs: true,
      },
      { ...ports, persist: (groups, onBehalfOf = []) => this.persist(groups.flat(), [...onBehalfOf]) },
    );
    this.driver.post(() => undefined);
  }

  state(): ServicesState {
    this.cachedState ??= snapshotOf(this.core);
    return this.cachedState;
  }

  now(): Now {
    return this.ports.clock.now();
  }

  liveState(): LiveState {
    return this.core.state;
  }

  async change<ChangeError>(
    change: (desired: DesiredState, version: string) => Result<DesiredState, ChangeError>,
    options: ChangeOptions = {},
  ): Promise<Result<ChangeResult, ChangeError | DeploymentConflict>> {
    const audit = this.driver.currentRequest;
    if (this.driver.lacksRoom()) await this.driver.makeRoom();
    let outcome: Result<DesiredState, ChangeError> | Error | undefined;
    // The callback does not change the core, so an exception fails only this request.
    const next = (desired: DesiredState, version: string): DesiredState | undefined => {
      try {
        outcome = change(desired, version);
        if (!outcome.ok) return undefined;
        if (this.ports.quarantine) checkQuarantine(this.ports.quarantine, desired, outcome.value);
        // Comparing all definitions is slow, so it is done only while some store is full.
        if (this.driver.lacksRoom()) {
          const grown = pathsWithMoreWork(this.core, desired, outcome.value, options);
          const { application, kind, jobs = [] } = options.release ?? {};
          const paths = kind === "apply" && application && jobs.length > 0 ? [...grown, application] : grown;
          if (paths.length > 0) this.driver.checkRoom(paths.map(namespaceNameOf));
        }
        return outcome.value;
      } catch (error) {
        outcome = toError(error);
        return undefined;
      }
    };
    const changed = await this.driver.run(
      (core) =>
        options.release === undefined
          ? changeDesiredState(core, next, options)
          : startRelease(core, next, options.release, options),
      { audit },
    );
    // The masters refuse a secret without asking the frameworks for room.
    if (this.driver.lacksRoom()) await this.driver.makeRoom();
    if (!changed.ok) return changed;
    if (changed.value !== undefined) return ok(changed.value);
    if (outcome instanceof Error) throw outcome;
    if (outcome === undefined || outcome.ok) throw new Error("an accepted change returned no result");
    return outcome;
  }

  kill(
    instanceIds: readonly string[],
    options: KillOptions = {},
  ): Promise<Result<KillResult, DeploymentConflict>> {
    return this.driver.run((core) => killInstances(core, instanceIds, options));
  }

  amendRelease(release: Release, amendment: ReleaseAmendment): Promise<boolean> {
    return this.driver.run((core) => amendRelease(core, release, amendment));
  }

  changeMember(request: MemberRequest): Promise<string | undefined> {
    return this.driver.run((core) => changeMember(core, request));
  }

  async cancelDeployment(
    id: string,
    options: CancelOptions,
  ): Promise<Result<ChangeResult | undefined, DeploymentConflict>> {
    return ok(await this.driver.run((core) => cancelDeployment(core, id, options)));
  }

  promote(
    specId: PathId,
    { force }: { readonly force: boolean },
  ): Promise<Result<Promotion, PromotionRefusal>> {
    return this.driver.run((core) => promote(core, specId, force));
  }

  rebalance(specIds: readonly PathId[], { dryRun }: { readonly dryRun: boolean }): Promise<RebalancePlan> {
    return this.driver.run((core) => {
      const plan = planRebalance(core, specIds);
      if (!dryRun) startMoves(core, plan.moves);
      return plan;
    });
  }

  resetDelay(specId: PathId): boolean {
    let wasDelayed = false;
    this.driver.post((core) => {
      wasDelayed = clearDelay(core, specId);
    });
    return wasDelayed;
  }

  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value {
    return this.driver.onBehalfOf(request, act);
  }

  listen(listener: (event: MarathonEvent) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  handle(input: Input): Promise<void> {
    return this.driver.handle(input);
  }

  needsVolumes(): boolean {
    return needsVolumes(this.core);
  }

  autoscaled(): readonly AutoscaledSpec[] {
    return [...this.core.autoscalers.keys()].flatMap((id) => {
      const spec = this.core.state.specs.get(id);
      const agentIds = new Set(instancesOf(this.core, id).flatMap((each) => agentOf(each) ?? []));
      return spec === undefined ? [] : [{ spec, agentIds: [...agentIds] }];
    });
  }

  autoscale(report: UsageReport): Promise<void> {
    const { specId } = report;
    return this.driver.run((core) => void guardSpec(core, specId, () => autoscale(core, report)), {
      addsDataTo: namespaceNameOf(specId),
    });
  }

  demand(): readonly Demand[] {
    return demandOf(this.core);
  }

  budgets(): DisruptionBudgets {
    return budgetsOf(this.core);
  }

  stop(cause?: Error): void {
    this.driver.stop(cause);
  }

  /** Every prefix of the entries is a consistent state, so each entry is a group of its own. */
  private async persist(entries: readonly StateEntry[], onBehalfOf: UserRequest[]): Promise<void> {
    for (const batch of batchesOf(entries)) {
      const groups = batch.map((entry) => [entry]);
      await this.ports.persist(groups, onBehalfOf.splice(0));
    }
  }

  private send(action: Action): void {
    if (action.kind === "check-replacement") void this.requestVerdict(action.check).catch(() => undefined);
    else if (action.kind === "set-volumes-aside") void this.setAside(action).catch(() => undefined);
    else if (action.kind === "commit-release") void this.commit(action).catch(() => undefined);
    else if (action.kind === "repairs-persisted") void this.handle(action).catch(() => undefined);
    else if (action.kind !== "event") this.ports.send(action);
    else for (const listener of this.listeners) listener(action.event);
  }

  private async setAside({ instanceId, names }: Action & { kind: "set-volumes-aside" }): Promise<void> {
    const results = await Promise.allSettled(names.map((name) => this.ports.setVolumeAside?.(name)));
    const isDone = results.every(({ status }) => status === "fulfilled");
    await this.driver.run((core) => handleSetAside(core, instanceId, isDone));
  }

  private async commit(action: Commit): Promise<void> {
    const result = await commit(this.ports.releases, action);
    await this.driver.run((core) => handleCommit(core, action.release, result));
  }

  /** Rejects if the term has ended meanwhile. */
  private async requestVerdict(check: ReplacementCheck): Promise<void> {
    const verdict = await this.checkReplacement?.(check);
    if (verdict !== undefined)
      await this.handle({ kind: "verdict", specId: check.spec.definition.id, key: check.key, verdict });
  }
}

/** Splits entries into ordered batches. Within a batch, the newest entry for a key wins. */
function* batchesOf(entries: readonly StateEntry[]): Iterable<readonly StateEntry[]> {
  let batch = new Map<string, StateEntry>();
  for (const entry of entries) {
    batch.set(keyOf(entry), entry);
    if (batch.size < CHANGE_KEYS_MAX) continue;
    yield [...batch.values()];
    batch = new Map();
  }
  if (batch.size > 0) yield [...batch.values()];
}
