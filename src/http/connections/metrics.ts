// The Prometheus metrics of this thread's connections, for masters, agents and the services.
import { counter, gauge, type MetricFamily } from "../../contract/metrics/metric.ts";
import { connections } from "./process-pool.ts";

export function connectionMetrics(): readonly MetricFamily[] {
  const { files, filesMax, open, closed } = connections.usage();
  return [
    gauge(
      "tepui_connections",
      "Accepted connections that are open.",
      Object.entries(open).map(([tier, count]) => [{ tier }, count]),
    ),
    gauge("tepui_connection_files", "Open files that are set aside for these connections.", files),
    gauge("tepui_connection_files_limit", "Open files that accepted connections may take.", filesMax),
    counter(
      "tepui_connections_closed_total",
      "Connections that were closed at a deadline or a limit.",
      Object.entries(closed).map(([reason, count]) => [{ reason }, count]),
    ),
  ];
}
