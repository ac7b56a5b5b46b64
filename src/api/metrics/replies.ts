// The handlers of a master's two metrics endpoints.
import { validateMetricsTimeout } from "../../contract/metrics/timeout.ts";
import { legacyJson, message, type Reply, text } from "../http/reply.ts";
import type { VisibleMetrics } from "./member-metrics.ts";

/** The Prometheus endpoint. */
export async function expositionReply(metrics: VisibleMetrics): Promise<Reply> {
  const { contentType, text: body } = await metrics.exposition();
  return message(contentType, Buffer.from(body));
}

/**
 * Mesos' `/metrics/snapshot`.
 * @param query its `timeout` must be a duration such as `5secs`, but has no effect: all values are available
 * immediately
 */
export async function snapshotReply(
  metrics: VisibleMetrics,
  query: URLSearchParams,
  jsonp: string | null,
): Promise<Reply> {
  const error = validateMetricsTimeout(query.get("timeout"));
  if (error !== null) return text(400, error);
  const members = (await metrics.snapshot()).map(([name, value]) => `${JSON.stringify(name)}:${value}`);
  return legacyJson(`{${members.join(",")}}`, jsonp);
}
