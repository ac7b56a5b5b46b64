// Re-exports the container device and isolation settings for `tepui agent`.
export { DEFAULT_CDI_DIRS } from "../../agents/runtimes/containerd/default-paths.ts";
export { parseAllowedDevices } from "../../agents/runtimes/containerd/devices/allowed-devices.ts";
export type { Isolation } from "../../agents/runtimes/containerd/spec/isolation.ts";
