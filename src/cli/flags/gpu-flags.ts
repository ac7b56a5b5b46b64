// The flags that request GPUs, and the placement constraint for their type.
import { InvalidArgumentError } from "commander";
import { gpuDefaults } from "../../kernel/agents/gpu-defaults.ts";
import { GPU_TYPE_ATTRIBUTE, gpuTypePattern, parseGpuType } from "../../kernel/agents/gpu-type.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { printNotice } from "../output/terminal.ts";
import { type FlagsOf, type Setting, wholeNumber } from "./settings.ts";

const GPUS_MAX = 65_535;

export const gpuSettings = [
  { flags: "--gpus <n>", description: "number of GPUs", parse: wholeNumber(0, GPUS_MAX) },
  {
    flags: "--gpu-type <model>",
    description: "words of the GPUs' model, such as a100 or a100-80gb; see tepui agents list",
    parse: (text: string): string => {
      const type = parseGpuType(text);
      if (type === undefined) throw new InvalidArgumentError("It must be a model of GPU, such as a100.");
      return type;
    },
  },
] as const satisfies readonly Setting[];

export type GpuFlags = FlagsOf<typeof gpuSettings>;

/** Tells the user the size of a task with GPUs, unless neither its CPUs nor its memory are at the default. */
export function reportGpuDefaults(
  name: string,
  { cpus = 0, mem = 0, gpus = 0 }: { readonly cpus?: number; readonly mem?: number; readonly gpus?: number },
): void {
  const defaults = gpuDefaults(gpus);
  if (defaults?.cpus !== cpus && defaults?.mem !== mem) return;
  printNotice(
    `${name} gets ${formatCount(cpus, "CPU")} and ${mem} MB of memory with ${formatCount(gpus, "GPU")}; --cpus and --mem change that`,
  );
}

/** Empty without `--gpu-type`. */
export function toGpuConstraints({ gpuType }: GpuFlags): readonly (readonly [string, "LIKE", string])[] {
  return gpuType === undefined ? [] : [[GPU_TYPE_ATTRIBUTE, "LIKE", gpuTypePattern(gpuType)]];
}
