// Mesos' port mappings have no field for the host address that a port is published on, so a NetworkInfo label carries
// it.

export function hostAddressLabel(hostPort: number, protocol: string): string {
  return `tepui.host_address:${hostPort}/${protocol}`;
}
