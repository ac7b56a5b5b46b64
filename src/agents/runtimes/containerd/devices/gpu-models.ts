// Reads the models of the machine's GPUs from their kernel drivers. CDI specs do not name them.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseGpuType } from "../../../../kernel/agents/gpu-type.ts";

/** Returns the distinct models, as values of the attribute `gpu-type`. */
export async function gpuModels(root = "/"): Promise<readonly string[]> {
  const nvidia = await readEach(join(root, "proc/driver/nvidia/gpus"), "information");
  // Only AMD's server cards have this file.
  const amd = await readEach(join(root, "sys/bus/pci/drivers/amdgpu"), "product_name");
  const names = [...nvidia.map((text) => /^Model:(.*)$/m.exec(text)?.[1] ?? ""), ...amd];
  return [...new Set(names.flatMap((name) => parseGpuType(name) ?? []))];
}

async function readEach(parent: string, file: string): Promise<readonly string[]> {
  const names = await readdir(parent).catch(() => []);
  return await Promise.all(names.map((name) => readFile(join(parent, name, file), "utf8").catch(() => "")));
}
