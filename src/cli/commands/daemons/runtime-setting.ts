// The agent's `--runtime`.
import { isContainerdInstalled } from "../../../host/containers/installed.ts";
import type { Setting } from "../../flags/settings.ts";

export type RuntimeName = "process" | "containerd";

export const runtimeSetting = {
  flags: "--runtime <runtime>",
  description:
    "runtime for tasks; process runs no images; auto is containerd if it is installed and the agent runs as root",
  default: "process",
  choices: ["process", "containerd", "auto"],
} as const satisfies Setting;

/** Does not ask whether containerd responds, because the runtime would then depend on the order of a boot. */
export async function resolveRuntime(requested: RuntimeName | "auto"): Promise<RuntimeName> {
  if (requested !== "auto") return requested;
  return process.getuid?.() === 0 && (await isContainerdInstalled()) ? "containerd" : "process";
}
