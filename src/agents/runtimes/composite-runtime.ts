// A composite runtime for agents with containerd. Tasks with an image run in containerd and the others run as plain
// processes, as in the Mesos containerizer.
import type { ContainerId } from "../../kernel/ids.ts";
import {
  CANNOT_ATTACH,
  type ContainerExit,
  type ContainerPresence,
  type ContainerSpec,
  type Runtime,
  RuntimeFailure,
  type VolumeMount,
  type WithoutSlot,
} from "../runtime.ts";
import { containerStatistics } from "./cgroups/statistics.ts";

/**
 * @param images runs specs with an image, and gives the composite its name
 * @param plain runs all other specs
 */
export function createCompositeRuntime(images: Runtime, plain: Runtime): Runtime {
  const both = [images, plain] as const;
  const runtimeFor = (spec: ContainerSpec) => (spec.image === undefined ? plain : images);
  /** The runtime of each container launched or recovered since startup. Other containers may be in either runtime. */
  const owners = new Map<ContainerId, Runtime>();
  const candidatesFor = (id: ContainerId) => {
    const found = owners.get(id);
    return found === undefined ? both : [found];
  };
  return {
    name: images.name,
    async start(handler: (exit: ContainerExit) => void) {
      for (const runtime of both) await runtime.start(handler);
    },
    launch: (spec: ContainerSpec, withoutSlot?: WithoutSlot) => {
      owners.set(spec.id, runtimeFor(spec));
      return runtimeFor(spec).launch(spec, withoutSlot);
    },
    probe: async (spec) => await images.probe?.(spec),
    preparePod: async (spec) => await plain.preparePod?.(spec),
    updateGpus: async (spec, pid) => await images.updateGpus?.(spec, pid),
    attach: (spec, volumes) => attach(runtimeFor(spec), spec, volumes),
    async recover(id, inside) {
      // The process runtime comes first, because it needs no requests to rule out a container.
      for (const runtime of [plain, images]) {
        const found = await runtime.recover(id, inside);
        if (found === "gone") continue;
        owners.set(id, runtime);
        return found;
      }
      return "gone";
    },
    streams: (id) => images.streams?.(id) ?? plain.streams?.(id),
    terminalInput: (id, pid) => images.terminalInput?.(id, pid) ?? plain.terminalInput?.(id, pid),
    inspect: (id, pid) => inspect(both, id, pid),
    statistics: containerStatistics(),
    // The runtimes share their cgroups, so either can resize any container.
    resize: async (id, pid, limits) => await plain.resize?.(id, pid, limits),
    namespaceGroups: plain.namespaceGroups,
    memoryGuard: plain.memoryGuard,
    controls: (id) => images.controls?.(id),
    imageOf: async (id) => (owners.get(id) === images ? await images.imageOf?.(id) : undefined),
    signal: (id, signal) => onAll(candidatesFor(id), (runtime) => runtime.signal(id, signal)),
    oomKills: (id) => owners.get(id)?.oomKills?.(id) ?? 0,
    diskUsage: async (spec, part) => (await runtimeFor(spec).diskUsage?.(spec, part)) ?? 0,
    inodeUsage: async (spec) => (await runtimeFor(spec).inodeUsage?.(spec)) ?? 0,
    remove: async (id) => {
      const candidates = candidatesFor(id);
      owners.delete(id);
      await onAll(candidates, (runtime) => runtime.remove(id));
    },
    get images() {
      return images.images;
    },
    pullImage: async (image, launch) => await images.pullImage?.(image, launch),
    pruneImages: async (excluded, needsRoom) => (await images.pruneImages?.(excluded, needsRoom)) ?? [],
    files: () => images.files?.(),
    async list() {
      const lists = await Promise.all(both.map((runtime) => runtime.list()));
      return lists.flat();
    },
    killStrays: async (isKnown) => (await plain.killStrays?.(isKnown)) ?? [],
    stop: () => onAll(both, (runtime) => runtime.stop()),
  };
}

async function attach(runtime: Runtime, spec: ContainerSpec, volumes: readonly VolumeMount[]): Promise<void> {
  if (runtime.attach === undefined) throw new RuntimeFailure("volume-unavailable", CANNOT_ATTACH);
  await runtime.attach(spec, volumes);
}

/** A runtime reports "elsewhere" for a container that belongs to the other runtime. */
async function inspect(both: readonly Runtime[], id: ContainerId, pid: number): Promise<ContainerPresence> {
  const states = new Set<ContainerPresence>();
  for (const runtime of both) {
    const state = await runtime.inspect(id, pid);
    if (state === "running") return state;
    states.add(state);
  }
  return states.has("ended") ? "ended" : "elsewhere";
}

/** `signal` and `remove` are no-ops in the runtime that does not have the container. */
async function onAll(
  runtimes: readonly Runtime[],
  action: (runtime: Runtime) => Promise<void>,
): Promise<void> {
  await Promise.all(runtimes.map(action));
}
