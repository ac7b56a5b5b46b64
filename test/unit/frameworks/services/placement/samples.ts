// Minimal offers, apps and pods for placement tests.
import type { Attribute, Offer, Resource, TaskInfo } from "../../../../../src/contract/types.ts";
import { type OpenOffer, openOffer } from "../../../../../src/frameworks/sdk/placement/offer.ts";
import type {
  AppDefinition,
  PodDefinition,
} from "../../../../../src/frameworks/services/definitions/types.ts";
import type { InstanceMatch, PlacementRequest } from "../../../../../src/frameworks/services/interfaces.ts";
import type { Instance, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { placeInstance } from "../../../../../src/frameworks/services/placement/place-instance.ts";
import { peersAmong } from "../../../../../src/frameworks/services/placement/spec-constraints.ts";
import type { Place } from "../../../../../src/frameworks/shared/placement/place.ts";

export const VERSION = "2026-12-21T10:00:00.000Z";
const UUID = "af604032-fcef-11f1-88ce-02fc00000001";

export function scalar(name: string, value: number, overrides: Partial<Resource> = {}): Resource {
  return { name, type: "SCALAR", scalar: { value }, ...overrides };
}

export function ports(begin: number, end: number, overrides: Partial<Resource> = {}): Resource {
  return { name: "ports", type: "RANGES", ranges: { range: [{ begin, end }] }, ...overrides };
}

export function text(name: string, value: string): Attribute {
  return { name, type: "TEXT", text: { value } };
}

export const PLAIN = [scalar("cpus", 4), scalar("mem", 4096), scalar("disk", 10_000), ports(31_000, 32_000)];

export function offered(resources: readonly Resource[] = PLAIN, overrides: Partial<Offer> = {}): OpenOffer {
  const offer = {
    id: { value: "o" },
    framework_id: { value: "f" },
    agent_id: { value: "a1" },
    hostname: "host1",
    allocation_info: { role: "*" },
    resources,
    ...overrides,
  };
  return openOffer(offer);
}

export function app(overrides: Partial<AppDefinition> = {}): RunSpec {
  const definition: AppDefinition = {
    id: "/shop/web",
    cmd: "./serve",
    cpus: 0.1,
    mem: 32,
    disk: 0,
    gpus: 0,
    instances: 1,
    executor: "",
    labels: {},
    networks: [{ mode: "host" }],
    requirePorts: false,
    role: "*",
    backoffFactor: 1.15,
    backoffSeconds: 1,
    maxLaunchDelaySeconds: 300,
    killSelection: "YOUNGEST_FIRST",
    unreachableStrategy: "disabled",
    upgradeStrategy: { maximumOverCapacity: 1, minimumHealthCapacity: 1 },
    version: VERSION,
    versionInfo: { lastScalingAt: VERSION, lastConfigChangeAt: VERSION },
    ...overrides,
  };
  return { kind: "app", definition };
}

export function pod(overrides: Partial<PodDefinition> = {}): RunSpec {
  const definition: PodDefinition = {
    id: "/pod",
    containers: [{ name: "one", exec: { command: { shell: "./serve" } }, resources: { cpus: 0.1, mem: 32 } }],
    networks: [{ mode: "host" }],
    executorResources: { cpus: 0.1, mem: 32, disk: 10 },
    role: "*",
    scaling: { kind: "fixed", instances: 1 },
    scheduling: {},
    version: VERSION,
    ...overrides,
  };
  return { kind: "pod", definition };
}

export function instance(overrides: Partial<Instance> = {}): Instance {
  return {
    id: `shop_web.instance-${UUID}`,
    specId: "/shop/web",
    specVersion: VERSION,
    incarnation: 1,
    condition: "Scheduled",
    goal: "Running",
    since: 0,
    tasks: {},
    ...overrides,
  };
}

export function placeAt(host: string, overrides: Partial<Place> = {}): Place {
  return { agentId: host, host, attributes: [], volumes: [], ...overrides };
}

type Overrides = Partial<Omit<PlacementRequest, "peers">> & { readonly peers?: readonly Instance[] };

export function request(spec: RunSpec, overrides: Overrides = {}): PlacementRequest {
  return {
    spec,
    instance: instance(),
    random: () => 0,
    nowMs: 1_000,
    secret: () => undefined,
    ...overrides,
    peers: peersAmong(spec, overrides.peers ?? []),
  };
}

export function place(spec: RunSpec, offer = offered(), overrides: Overrides = {}): InstanceMatch {
  return placeInstance(offer, request(spec, overrides));
}

/** @throws if the offer is rejected */
export function placed(...args: Parameters<typeof place>): Extract<InstanceMatch, { kind: "placed" }> {
  const placement = place(...args);
  if (placement.kind === "rejected") throw new Error(placement.reason);
  return placement;
}

/** Returns the app's task, or all tasks of the pod. */
export function tasksOf(placement: InstanceMatch): readonly TaskInfo[] {
  const operations = placement.kind === "placed" ? placement.operations : [];
  return operations.flatMap(
    ({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? [],
  );
}

export function taskOf(...args: Parameters<typeof place>): TaskInfo {
  const [task] = tasksOf(placed(...args));
  if (task === undefined) throw new Error("no task was launched");
  return task;
}

export function variablesOf({ command }: TaskInfo): Readonly<Record<string, string | undefined>> {
  const variables = command?.environment?.variables ?? [];
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}
