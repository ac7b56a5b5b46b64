// The model of an agent's GPUs is its attribute `gpu-type`, such as `a100-sxm4-80gb`. A task selects it by some of its words.

export const GPU_TYPE_ATTRIBUTE = "gpu-type";

/** Bounds the regular expression that the masters evaluate. */
const GPU_TYPE_CHARACTERS_MAX = 64;

/** Turns `NVIDIA A100-SXM4-80GB` into `a100-sxm4-80gb`. Undefined if the text cannot name a model. */
export function parseGpuType(text: string): string | undefined {
  const words = text.toLowerCase().match(/\w+/g) ?? [];
  const hasVendor = words.length > 1 && (words[0] === "nvidia" || words[0] === "amd");
  const type = words.slice(hasVendor ? 1 : 0).join("-");
  return type === "" || type.length >= GPU_TYPE_CHARACTERS_MAX ? undefined : type;
}

/** Such as `mig-a100_sxm4_80gb`. The model is one word, so that a request for an `a100` gets no slice of one. */
export function sliceType(model: string | undefined): string {
  return model === undefined ? "mig" : `mig-${model.replaceAll("-", "_")}`;
}

/** Whether a CDI name, such as `nvidia.com/gpu=0`, means GPUs. NVIDIA's management device is for monitoring tools. */
export function isGpuDevice(name: string): boolean {
  return /^(?!management\.)[^/]+\/gpu(\.(non)?coherent)?=/.test(name.trim());
}

/** In RE2 syntax. `a100` and `a100-80gb` select `a100-sxm4-80gb`, and `a10` does not. */
export function gpuTypePattern(type: string): string {
  return `(?i)${wordsPattern(type)}`;
}

/** The inverse of `gpuTypePattern`. Undefined for any other pattern. */
export function gpuTypeOfPattern(pattern: string): string | undefined {
  const type = [...pattern.matchAll(/\\b(\w+)\\b/g)].map(([, word]) => word).join("-");
  return gpuTypePattern(type) === pattern ? type : undefined;
}

/** Evaluates a `gpuTypePattern` without RE2, which the standalone SDK does not include. */
export function matchesGpuType(pattern: string, text: string): boolean {
  return new RegExp(`^${pattern.replace("(?i)", "")}$`, "i").test(text);
}

function wordsPattern(type: string): string {
  // The empty word would match every agent.
  const words = (parseGpuType(type) ?? "_").split("-");
  return `.*${words.map((word) => `\\b${word}\\b`).join(".*")}.*`;
}
