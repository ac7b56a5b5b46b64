// The core's injected dependencies: clock, randomness, placement, the scheduler connection and the store.

import type { TaskUsage } from "../../../contract/usage/frames.ts";
import type { RuntimePorts } from "../../runtime/core.ts";
import type { Adopter } from "../../runtime/survivors.ts";
import type { Demand, DisruptionBudgets } from "../../sdk/pure.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { FindSecret, FindSecretVersion } from "../../shared/tasks/secrets.ts";
import type { CheckReplacement, PlaceInstance, Services } from "../interfaces.ts";
import type { Deployment, RunSpec, ServicesState } from "../model.ts";
import type { ReleasePorts } from "./applications/model.ts";
import type { Input } from "./inputs.ts";
import type { StateEntry } from "./state/entries.ts";

export interface CorePorts extends RuntimePorts<StateEntry> {
  /** Service ports that are never assigned. */
  readonly reservedPorts?: readonly number[];
  readonly place: PlaceInstance;
  readonly secret: FindSecret;
  /** If absent, no secret is pinned. */
  readonly secretVersion?: FindSecretVersion;
  readonly principal?: string;
  /** Their limits apply from the first step on. Changes arrive as inputs. */
  readonly namespaces?: Namespaces;
  /** If absent, instances are stopped without a check of their replacements. */
  readonly checkReplacement?: CheckReplacement | undefined;
  /** Resolves when the masters keep the named volume under another name. */
  readonly setVolumeAside?: ((name: string) => Promise<void>) | undefined;
  /** If absent, as in a replay, no release finishes and no application expires. */
  readonly releases?: ReleasePorts | undefined;
  /** Says what a deployment that has timed out was waiting for. */
  readonly diagnoseDeployment?:
    | ((state: ServicesState, deployment: Deployment) => readonly string[])
    | undefined;
}

/** Lookups in the state, which the next core step changes. */
export interface LiveState {
  readonly instances: Pick<ServicesState["instances"], "get">;
  readonly versions: Pick<ServicesState["versions"], "get">;
}

export interface AutoscaledSpec {
  readonly spec: RunSpec;
  /** Where its instances run. */
  readonly agentIds: readonly string[];
}

export interface UsageReport {
  readonly specId: PathId;
  /** The latest sample of each task, by id. */
  readonly tasks: Readonly<Record<string, TaskUsage>>;
  /** Why there are no samples. */
  readonly error?: string | undefined;
  /** Why the namespace would refuse more instances. */
  readonly refusal?: string | undefined;
}

/** The services on the leader. */
export interface RunningServices extends Services {
  /** Resolves when the resulting state changes are persisted. */
  handle(input: Input): Promise<void>;
  readonly adopter: Adopter;
  /** For frequent readers. After each `state()`, the core copies every collection that it changes. */
  liveState(): LiveState;
  /** Whether the next offers need the list of named volumes. */
  needsVolumes(): boolean;
  autoscaled(): readonly AutoscaledSpec[];
  /** Resolves when the decision is persisted. */
  autoscale(report: UsageReport): Promise<void>;
  demand(): readonly Demand[];
  budgets(): DisruptionBudgets;
  /** Cancels the timer, stops running actions and rejects pending requests. */
  stop(cause?: Error): void;
}

/** @param entries the entire store, in any order */
export type StartServices = (ports: CorePorts, entries: Iterable<StateEntry>) => RunningServices;
