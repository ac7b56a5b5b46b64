// Detects containerd as a system service would find it, whatever the caller's PATH is.
import { DEFAULT_PATH, findProgram } from "../../agents/runtimes/programs.ts";

export async function isContainerdInstalled(): Promise<boolean> {
  return (await findProgram("containerd", DEFAULT_PATH, "/", undefined)) !== undefined;
}
