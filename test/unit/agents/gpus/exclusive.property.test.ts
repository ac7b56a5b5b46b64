// Whatever happens to the specs and to the agent, no device has two tasks. The check reads the device nodes that the
// containerd runtime would create, and not the agent's records.
import { expect, test } from "vitest";
import { cdiDevicesOf } from "../../../../src/agents/runtimes/containerd/devices/cdi.ts";
import { below, seededRandom } from "../../../../src/kernel/random.ts";
import { card, type StandIn, slice } from "../../../support/gpu-specs.ts";
import { GpuMachine, IMAGE, naming } from "./gpu-machine.ts";

/** Four cards in any rotation, with any naming strategy. The last may be sliced. */
function randomGpus(pick: (count: number) => number): readonly StandIn[] {
  const [shift, strategy, isSliced] = [pick(4), pick(3), pick(3) === 0];
  return [0, 1, 2, 3]
    .flatMap((index) => {
      const minor = (index + shift) % 4;
      return minor === 3 && isSliced ? [slice(3, 0), slice(3, 1)] : [card(minor, index)];
    })
    .map((gpu) => ({ ...gpu, names: gpu.names.filter((_, at) => at !== strategy) }));
}

/** A whole card occupies both of its halves. */
function halvesOf([node, cap]: readonly string[]): readonly string[] {
  return (cap === undefined ? ["0", "2"] : [cap.at(-1)]).map((half) => `${node}/${half}`);
}

test.each([1, 2, 3, 4, 5, 6])("no device has two tasks (seed %i)", async (seed) => {
  const random = seededRandom(`gpus-${seed}`);
  const pick = (count: number) => below(random, count);
  const host = new GpuMachine("cpus:1", "gpu-type:mixed");
  const used = new Map<string, readonly string[]>();
  host.describe(randomGpus(pick));
  let agent = await host.boot();
  const launch = async (step: number) => {
    const isNamed = pick(5) === 0 && agent.listGpus().gpus.some(({ name }) => name !== null);
    const spec = await host.launch(`t${step}`, 1, isNamed ? naming(`nvidia.com/gpu=${pick(4)}`) : IMAGE);
    if (spec === undefined) return;
    const { given } = await cdiDevicesOf(spec, host.dirs);
    expect(given).toHaveLength(1);
    used.set(
      spec.id,
      given.flatMap(({ own }) => halvesOf(own.deviceNodes?.map(({ path }) => path) ?? [])),
    );
  };
  const finish = () => {
    const id = host.machine.running()[pick(3)];
    if (id !== undefined) host.machine.exit(id, 0);
  };
  const actions: readonly ((step: number) => unknown)[] = [
    ...[launch, launch, launch, launch, finish, finish],
    () => host.describe(randomGpus(pick)),
    () => host.describe(randomGpus(pick), "etc"),
    () => host.remove(["run/nvidia.yaml", "etc/nvidia.yaml"][pick(3)] ?? `nvidia${pick(4)}`),
    () => void agent.changeGpu({ do: pick(3) === 0 ? "withdraw" : "return", gpu: `${pick(4)}` }),
    async () => {
      host.kill();
      if (pick(2) === 0) host.describe(randomGpus(pick));
      agent = await host.boot();
    },
  ];
  for (let step = 0; step < 80; step++) {
    await actions[pick(actions.length)]?.(step);
    await host.sync(pick(2) === 0 ? 20 : undefined);
    const halves = host.machine.running().flatMap((id) => used.get(id) ?? []);
    expect(halves, `step ${step}`).toEqual([...new Set(halves)]);
  }
  expect([used.size > 4, host.machine.signals, host.exits]).toEqual([true, [], []]);
});
