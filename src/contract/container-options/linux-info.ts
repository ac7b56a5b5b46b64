// ContainerInfo.linux_info: capabilities, seccomp, namespaces, shared memory.
import type { CapabilityInfo, LinuxInfo } from "../types.ts";
import type { OptionsDraft } from "./draft.ts";

const BYTES_PER_MB = 1024 * 1024;

export function parseLinuxInfo(info: LinuxInfo, draft: OptionsDraft): void {
  const { linux } = draft;
  parseCapabilities(info, draft);
  if (info.share_pid_namespace === true) linux.sharesPids = true;
  if (info.ipc_mode === "SHARE_PARENT") linux.sharesIpc = true;
  if (info.shm_size !== undefined) {
    if (info.ipc_mode === "SHARE_PARENT")
      draft.unsupported.push("LinuxInfo.shm_size with a shared IPC namespace");
    else if (info.shm_size > 0) linux.shmBytes = info.shm_size * BYTES_PER_MB;
  }
  const { unconfined, profile_name } = info.seccomp ?? {};
  if (unconfined === true && profile_name !== undefined) {
    draft.unsupported.push("a seccomp profile together with unconfined");
  } else if (unconfined === true) linux.seccomp = "unconfined";
  else if (profile_name !== undefined) linux.seccomp = profile_name;
}

/**
 * The bounding set defaults to the effective set and must contain it. `capability_info` is the old name for the
 * effective set.
 */
function parseCapabilities(info: LinuxInfo, draft: OptionsDraft): void {
  const effective = capabilityNames(info.effective_capabilities ?? info.capability_info);
  const bounding = capabilityNames(info.bounding_capabilities) ?? effective;
  if (bounding === undefined) return;
  const excess = effective?.filter((name) => !bounding.includes(name)) ?? [];
  if (excess.length > 0) {
    draft.unsupported.push(`effective capabilities outside the bounding set: ${excess.join(", ")}`);
    return;
  }
  draft.linux.capabilities = { bounding, ...(effective === undefined ? {} : { effective }) };
}

function capabilityNames(info: CapabilityInfo | undefined): readonly string[] | undefined {
  return info?.capabilities?.map((name) => `CAP_${name}`) ?? (info === undefined ? undefined : []);
}
