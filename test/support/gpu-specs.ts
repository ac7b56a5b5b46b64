// CDI specs of stand-in GPUs, in the shape that `nvidia-ctk cdi generate` writes.

export interface StandIn {
  readonly names: readonly string[];
  /** Below /dev in the container, and below the spec's directory on the host. */
  readonly nodes: readonly string[];
}

export function card(minor: number, index = minor): StandIn {
  return { names: [`${index}`, `GPU-${minor}a`], nodes: [`nvidia${minor}`] };
}

export function slice(minor: number, index: number): StandIn {
  const caps = [0, 1].map((each) => `nvidia-caps/nvidia-cap${2 * index + each}`);
  return { names: [`${minor}:${index}`, `MIG-${minor}${index}b`], nodes: [`nvidia${minor}`, ...caps] };
}

/** @param directory has the device nodes and the driver's library on the host */
export function gpuSpec(directory: string, gpus: readonly StandIn[], library = "libcuda.so.550"): string {
  const device = (name: string, nodes: readonly string[]) => ({
    name,
    containerEdits: {
      deviceNodes: nodes.map((node) => ({ path: `/dev/${node}`, hostPath: `${directory}/${node}` })),
    },
  });
  const devices = gpus.flatMap(({ names, nodes }) => names.map((name) => device(name, nodes)));
  return JSON.stringify({
    cdiVersion: "0.5.0",
    kind: "nvidia.com/gpu",
    devices: [
      ...devices,
      device(
        "all",
        gpus.flatMap(({ nodes }) => nodes),
      ),
    ],
    containerEdits: {
      mounts: [
        {
          hostPath: `${directory}/${library}`,
          containerPath: `/usr/lib/${library}`,
          options: ["ro", "bind"],
        },
      ],
    },
  });
}
