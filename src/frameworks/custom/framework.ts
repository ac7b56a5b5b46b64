// Plugs a user's core into the runtime that the built-in frameworks use.

import { VolumePlacement } from "../../contract/named-volumes.ts";
import { err, type Result } from "../../kernel/result.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import type { RuntimePorts, SchedulerAction } from "../runtime/core.ts";
import { StepDriver } from "../runtime/driver.ts";
import { OfferControl } from "../runtime/offer-control.ts";
import { Reconciler } from "../runtime/reconciler.ts";
import type { Quarantine } from "../runtime/records/quarantine.ts";
import type { BuiltInFramework } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import type { KeyStore } from "../sdk/index.ts";
import type { NamespaceCache } from "../shared/caches/namespace-cache.ts";
import { createRejection, type Rejection } from "../shared/definitions/rejection.ts";
import { OFFER_REFUSE_SECONDS, TASK_RETRY_MS } from "./limits.ts";
import { type AnyCore, type FrameworkState, roleOf, type Step, type StoredEntry, viewOf } from "./model.ts";
import { demandOf, needsVolumes, restartsOf } from "./offers.ts";
import { recordsOf } from "./records.ts";
import { putWorkload, removeWorkload } from "./requests.ts";
import { finishStep, handleInput, type Input, nextWakeMs, onTimer } from "./steps.ts";
import { decodeWorkloads, encode, ownersOf } from "./store.ts";
import { adopt, classify, parseTaskId } from "./tasks.ts";
import type { ManagedWorkload, WorkloadSpec } from "./types.ts";

export type AnyWorkload = ManagedWorkload<WorkloadSpec, unknown>;

/** The workloads during one term. The promises reject with a `RequestError`. */
export interface Workloads {
  /** May include changes that are not persisted yet. */
  current(): readonly AnyWorkload[];
  /** Resolves when the workloads that it returns are persisted. */
  list(isWanted: (path: string) => boolean): Promise<readonly AnyWorkload[]>;
  /** @throws RequestError if the workload is quarantined */
  checkReadable(path: string): void;
  put(path: string, spec: WorkloadSpec, audit?: UserRequest): Promise<Result<number, Rejection>>;
  remove(path: string, audit?: UserRequest): Promise<boolean>;
}

export interface CustomFrameworkOptions {
  readonly core: AnyCore;
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  readonly namespaces: Pick<NamespaceCache, "ready" | "current" | "watch">;
  readonly onError: Step["onError"];
  /** Why the framework's principal may not register in the role. The masters would refuse its whole subscription. */
  denialOf(role: string): Promise<string | undefined>;
}

type Driver = StepDriver<Step, Input, StoredEntry, SchedulerAction>;

export function customFramework(options: CustomFrameworkOptions): BuiltInFramework<StoredEntry, Workloads> {
  const { core, store, scheduler, namespaces } = options;
  const records = recordsOf(core);
  return {
    store,
    scheduler: { ...scheduler, name: core.name },
    records,
    ownership: () => ({
      ownersOf,
      ownerOfTask: (id) => parseTaskId(id).path,
      describe: (path) => `the ${core.kind} ${path}`,
    }),
    encode: (entry, format) => encode(records, entry, format),
    async recover(stored, ports) {
      await namespaces.ready;
      const state = newState(decodeWorkloads(records, stored), namespaces.current);
      if (state.workloads.size === 0) state.offerControl.addRole(await firstRoleOf(options));
      const driver = newDriver(options, state, ports);
      const unwatch = namespaces.watch((next) =>
        driver.post((step) => handleInput(step, { kind: "namespaces", namespaces: next })),
      );
      return {
        core: workloadsOf(options, state, driver, ports.quarantine),
        roles: state.offerControl.roles,
        handle: (input) => driver.handle(input),
        adopter: {
          classify: (task) => classify(state, core.kind, task),
          adopt: ({ tasks }) => driver.run((step) => adopt(step, tasks)),
        },
        needsVolumes: () => needsVolumes(state),
        demand: () => demandOf(state),
        budgets: () => ({ budgets: [], restarts: restartsOf(state) }),
        stop(cause) {
          unwatch();
          driver.stop(cause);
        },
      };
    },
  };
}

/** A subscription needs a role, and a member of a namespace may not use `*`. */
async function firstRoleOf({ namespaces, denialOf }: CustomFrameworkOptions): Promise<string> {
  for (const role of ["*", ...namespaces.current.policies.keys()])
    if ((await denialOf(role)) === undefined) return role;
  throw new Error("the principal may not register a framework in the role * or in any namespace");
}

function newState(
  workloads: FrameworkState["workloads"],
  namespaces: FrameworkState["namespaces"],
): FrameworkState {
  // Only the roles that have workloads, so that a member of one namespace can run a framework.
  const roles = [...workloads.keys()].map((path) => roleOf({ namespaces }, path));
  return {
    frameworkId: undefined,
    namespaces,
    workloads,
    demands: new Map(),
    alarms: new Map(),
    kills: new Map(),
    offers: new Map(),
    volumes: new VolumePlacement(undefined),
    newVolumes: new Map(),
    releaseAtMs: 0,
    offerControl: new OfferControl(roles, { repeatMs: OFFER_REFUSE_SECONDS * 1_000 }),
    reconciler: new Reconciler(TASK_RETRY_MS),
  };
}

function newDriver(
  { core, onError }: CustomFrameworkOptions,
  state: FrameworkState,
  ports: RuntimePorts<StoredEntry>,
): Driver {
  const { random } = ports;
  return new StepDriver(
    {
      begin: (now) => ({ ...now, core, state, random, onError, changed: new Map(), actions: [] }),
      handle: handleInput,
      onTimer,
      finish: finishStep,
      wakeInMs: ({ nowMs }) => nextWakeMs(state) - nowMs,
      perform(actions) {
        for (const action of actions) ports.send(action);
      },
      batchesInputs: true,
    },
    ports,
  );
}

function workloadsOf(
  { core, denialOf }: CustomFrameworkOptions,
  state: FrameworkState,
  driver: Driver,
  quarantine: Quarantine | undefined,
): Workloads {
  const matching = (isWanted: (path: string) => boolean) =>
    [...state.workloads.values()]
      .filter(({ path }) => isWanted(path))
      .sort((a, b) => (a.path < b.path ? -1 : 1))
      .map(viewOf);
  const checkReadable = (path: string): void => {
    const refusal = quarantine?.refusalFor(path);
    if (refusal !== undefined) throw refusal;
  };
  return {
    checkReadable,
    current: () => matching(() => true),
    list: (isWanted) => driver.run(() => matching(isWanted)),
    async put(path, spec, audit) {
      checkReadable(path);
      const role = roleOf(state, path);
      const denial = await denialOf(role);
      if (denial !== undefined)
        return err(createRejection(403, `${core.name} cannot use the role ${role}: ${denial}`));
      return await driver.run((step) => putWorkload(step, path, spec), { audit, addsDataTo: role });
    },
    async remove(path, audit) {
      checkReadable(path);
      return await driver.run((step) => removeWorkload(step, path), { audit });
    },
  };
}
