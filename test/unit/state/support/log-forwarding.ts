// Sets, removes and sets the log collector.
import type { Cluster } from "./cluster.ts";

export function useLogForwarding(cluster: Cluster): void {
  const setting = { location: "syslog+tcp://logs.invalid:514", sealed: "c2VhbGVkIGNvbGxlY3Rvcg==" };
  for (const logForwarding of [setting, null, setting])
    cluster.do({ kind: "configure-log-forwarding", logForwarding, askedBy: "ops" });
}
