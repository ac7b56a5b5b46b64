// The agent's metrics endpoints, in Mesos' and Prometheus' formats, including machine metrics.
import type { IncomingMessage, ServerResponse } from "node:http";
import { answerJson, beginAnswer, refuse } from "../../contract/http-replies.ts";
import { diskSpace, machineFamilies, machineLoad } from "../../contract/metrics/machine.ts";
import { problemOfTimeout } from "../../contract/metrics/timeout.ts";
import { agentFamilies } from "../views/families.ts";
import { metricsOf } from "../views/metrics.ts";
import type { AgentApi } from "./api.ts";

/** Returns the current metrics under Mesos' names. */
export function currentMetrics({ agent, startedMs }: AgentApi): ReturnType<typeof metricsOf> {
  const isRegistered = agent.status().link.registered;
  return metricsOf(agent.facts, { uptimeMs: Date.now() - startedMs, isRegistered, machine: machineLoad() });
}

/** `timeout` is validated but has no effect, because all values are available immediately. */
export function metricsSnapshot(api: AgentApi, request: IncomingMessage, response: ServerResponse): void {
  const { searchParams } = new URL(request.url ?? "/", "http://agent");
  const problem = problemOfTimeout(searchParams.get("timeout"));
  if (problem !== null) refuse(response, { status: 400, text: problem });
  else answerJson(response, Object.fromEntries(currentMetrics(api)));
}

/** Serves the metrics in the Prometheus text format. */
export async function metricsText(
  { agent, version, workDirectory, exposer, calls }: AgentApi,
  _request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const isRegistered = agent.status().link.registered;
  const { contentType, text } = await exposer.expose([
    ...agentFamilies(agent.facts, { version, isRegistered }),
    calls.family(),
    ...machineFamilies(machineLoad(), await diskSpace(workDirectory)),
  ]);
  const body = Buffer.from(text);
  beginAnswer(response, 200, { "Content-Length": body.length, "Content-Type": contentType });
  response.end(body);
}
