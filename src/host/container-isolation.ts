// Re-exports the container device and isolation settings for `tepui agent`.
export { DEFAULT_CDI_DIRS } from "../agents/runtimes/containerd/address.ts";
export { parseAllowedDevices } from "../agents/runtimes/containerd/allowed-devices.ts";
export type { Isolation } from "../agents/runtimes/containerd/isolation.ts";
