// The flags that request GPUs, and the placement constraint for their type.
import { InvalidArgumentError } from "commander";
import { GPU_TYPE_ATTRIBUTE, gpuTypePattern, parseGpuType } from "../../kernel/agents/gpu-type.ts";
import { type Setting, wholeNumber } from "./settings.ts";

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

export interface GpuFlags {
  readonly gpus?: number;
  readonly gpuType?: string;
}

/** Empty without `--gpu-type`. */
export function toGpuConstraints({ gpuType }: GpuFlags): readonly (readonly [string, "LIKE", string])[] {
  return gpuType === undefined ? [] : [[GPU_TYPE_ATTRIBUTE, "LIKE", gpuTypePattern(gpuType)]];
}
