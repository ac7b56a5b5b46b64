// A composite runtime for agents with containerd. Tasks with an image run in containerd and the others run as plain
// processes, as in the Mesos containerizer.
import type { ContainerId } from "../../kernel/ids.ts";
import {
  type Aside,
  CANNOT_ATTACH,
  type ContainerExit,
  type ContainerSight,
  type ContainerSpec,
  type Runtime,
  RuntimeFailure,
  type VolumeMount,
} from "../runtime.ts";
import { resizeContainer } from "./resize.ts";
import { containerStatistics } from "./statistics.ts";

/**
 * @param images runs specs with an image, and gives the composite its name
 * @param plain runs all other specs
 */
export function runtimeByImage(images: Runtime, plain: Runtime): Runtime {
  const both = [images, plain] as const;
  const of = (spec: ContainerSpec) => (spec.image === undefined ? plain : images);
  /** The runtime of each container launched or recovered since startup. Other containers may be in either runtime. */
  const known = new Map<ContainerId, Runtime>();
  const whoHas = (id: ContainerId) => {
    const found = known.get(id);
    return found === undefined ? both : [found];
  };
  return {
    name: images.name,
    async start(handler: (exit: ContainerExit) => void) {
      for (const runtime of both) await runtime.start(handler);
    },
    launch: (spec: ContainerSpec, aside?: Aside) => {
      known.set(spec.id, of(spec));
      return of(spec).launch(spec, aside);
    },
    preparePod: async (spec) => await plain.preparePod?.(spec),
    showGpus: async (spec, pid) => await images.showGpus?.(spec, pid),
    attach: (spec, volumes) => attach(of(spec), spec, volumes),
    async recover(id, inside) {
      for (const runtime of both) {
        const found = await runtime.recover(id, inside);
        if (found === "gone") continue;
        known.set(id, runtime);
        return found;
      }
      return "gone";
    },
    streams: (id) => images.streams?.(id) ?? plain.streams?.(id),
    keyboard: (id, pid) => images.keyboard?.(id, pid) ?? plain.keyboard?.(id, pid),
    look: (id, pid) => look(both, id, pid),
    statistics: containerStatistics(),
    resize: resizeContainer,
    signal: (id, signal) => onAll(whoHas(id), (runtime) => runtime.signal(id, signal)),
    diskUsage: async (spec) => (await of(spec).diskUsage?.(spec)) ?? 0,
    remove: async (id) => {
      const has = whoHas(id);
      known.delete(id);
      await onAll(has, (runtime) => runtime.remove(id));
    },
    pruneImages: async (excluded) => (await images.pruneImages?.(excluded)) ?? [],
    async list() {
      const lists = await Promise.all(both.map((runtime) => runtime.list()));
      return lists.flat();
    },
    stop: () => onAll(both, (runtime) => runtime.stop()),
  };
}

async function attach(runtime: Runtime, spec: ContainerSpec, volumes: readonly VolumeMount[]): Promise<void> {
  if (runtime.attach === undefined) throw new RuntimeFailure("volume-unavailable", CANNOT_ATTACH);
  await runtime.attach(spec, volumes);
}

/** A runtime reports "elsewhere" for a container that belongs to the other runtime. */
async function look(both: readonly Runtime[], id: ContainerId, pid: number): Promise<ContainerSight> {
  const sights = new Set<ContainerSight>();
  for (const runtime of both) {
    const sight = await runtime.look(id, pid);
    if (sight === "running") return sight;
    sights.add(sight);
  }
  return sights.has("ended") ? "ended" : "elsewhere";
}

/** `signal` and `remove` are no-ops in the runtime that does not have the container. */
async function onAll(runtimes: readonly Runtime[], act: (runtime: Runtime) => Promise<void>): Promise<void> {
  await Promise.all(runtimes.map(act));
}
