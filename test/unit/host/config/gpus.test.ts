// An agent finds its GPUs in CDI specs, and their model in the kernel drivers' files.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { agentResources, parseAttributes } from "../../../../src/host/config/agent-resources.ts";
import { findGpus, withGpuType } from "../../../../src/host/containers/gpus.ts";
import type { Logger } from "../../../../src/kernel/ports.ts";

const SPEC = { kind: "nvidia.com/gpu", devices: [{ name: "0", containerEdits: { env: ["A=0"] } }] };
const CDI = { "cdi/gpus.json": JSON.stringify(SPEC) };
const nvidia = (bus: number, model: string) => ({
  [`proc/driver/nvidia/gpus/0000:0${bus}:00.0/information`]: `Model: \t\t ${model}\nIRQ:   \t\t 33\n`,
});
const A100 = nvidia(1, "NVIDIA A100-SXM4-80GB");

test.each([
  [{ ...CDI, ...A100, ...nvidia(2, "NVIDIA A100-SXM4-80GB") }, "", ["a100-sxm4-80gb"], 0],
  [
    { ...CDI, "sys/bus/pci/drivers/amdgpu/0000:01:00.0/product_name": "AMD Instinct MI210\n" },
    "",
    ["instinct-mi210"],
    0,
  ],
  [{ ...CDI, ...A100 }, "gpu-type:stand-in", ["stand-in"], 0],
  [{ ...CDI, ...A100, ...nvidia(2, "Tesla T4") }, "", [], 1],
  [A100, "", [], 1],
  [{}, "", [], 0],
])("finds the type of the GPUs (case %#)", async (files, configured, types, warnings) => {
  const root = await mkdtemp(join(tmpdir(), "tepui-gpus-"));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const [path, text] of Object.entries<string>(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
  const warned: string[] = [];
  const logger = { warn: (message: string) => warned.push(message) } as unknown as Logger;
  const attributes = withGpuType(
    parseAttributes(configured),
    await findGpus(logger, [join(root, "cdi")], root),
  );
  expect([attributes.map(({ text }) => text?.value), warned.length]).toEqual([types, warnings]);
});

test.each([
  ["cpus:1", 2],
  ["cpus:1; gpus:0", undefined],
  ['[{"name":"gpus","type":"SCALAR","scalar":{"value":0}}]', undefined],
  ["gpus:1", 1],
])("with --resources %s, an agent with two GPUs offers %s", (configured, count) => {
  const machine = {
    hostname: "h",
    ip: "",
    cpus: 4,
    memMb: 64,
    diskMb: 64,
    ports: { begin: 1, end: 2 },
    gpus: 2,
  };
  expect(agentResources(machine, configured).find(({ name }) => name === "gpus")?.scalar?.value).toBe(count);
});
