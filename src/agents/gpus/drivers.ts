// Reads the machine's cards from their kernel drivers. CDI specs name no models, and may lack the UUIDs.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseGpuType } from "../../kernel/agents/gpu-type.ts";
import type { Gpu } from "./model.ts";

/** @param root where /proc and /sys are */
export async function readCards(root: string): Promise<readonly Gpu[]> {
  const nvidia = await readEach(join(root, "proc/driver/nvidia/gpus"), "information");
  // Only AMD's server cards have this file.
  const amd = await readEach(join(root, "sys/bus/pci/drivers/amdgpu"), "product_name");
  return [
    ...nvidia.filter((text) => !/^GPU Excluded:\s*Yes/m.test(text)).map(parseNvidiaCard),
    ...amd.map((text) => ({ nodes: [], type: parseGpuType(text) })),
  ].map((card, index) => ({ ...card, name: String(index) }));
}

function parseNvidiaCard(text: string): Omit<Gpu, "name"> {
  // The driver prints question marks for a card that it has not initialized.
  const uuid = /^GPU UUID:\s*(GPU-[\w-]+)\s*$/m.exec(text)?.[1];
  const minor = /^Device Minor:\s*(\d+)/m.exec(text)?.[1];
  return {
    ...(uuid !== undefined && { uuid }),
    nodes: minor === undefined ? [] : [`/dev/nvidia${minor}`],
    type: parseGpuType(/^Model:(.*)$/m.exec(text)?.[1] ?? ""),
  };
}

async function readEach(parent: string, file: string): Promise<readonly string[]> {
  const names = (await readdir(parent).catch(() => [])).sort();
  const texts = names.map((name) => readFile(join(parent, name, file), "utf8").catch(() => ""));
  return (await Promise.all(texts)).filter((text) => text.trim() !== "");
}
