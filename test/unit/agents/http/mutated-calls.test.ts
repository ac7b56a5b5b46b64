// Sends mutated requests for every call in the agent's call tables. Each must get a descriptive response, never an
// internal error.
import { expect, test } from "vitest";
import { startAgentHttp } from "../../../../src/agents/http/server.ts";
import { AGENT_CALLS, AGENT_PATHS, EXECUTOR_CALLS } from "../../../../src/contract/calls/agent-calls.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { namesOf, recordingOf } from "../../../conformance/recorded/recordings.ts";
import { withoutLength } from "../../../conformance/recorded/target.ts";
import { requestHead, type TestRequest } from "../../api/support/client.ts";
import { mutateRequest } from "../../api/support/mutate-request.ts";
import { Rig } from "../rig/rig.ts";

const MUTANTS = Number(process.env.TEPUI_MUTANTS ?? 8);

const recordings = ["agent", "executor"]
  .flatMap(namesOf)
  .map(recordingOf)
  .filter(({ request }) => request !== undefined);

function requestsTo(path: string, type: string | null): readonly TestRequest[] {
  const sent = recordings
    .filter(
      ({ request: { path: to, body } }) =>
        to.split("?")[0] === path && (type === null || body?.type === type),
    )
    .map(({ request: { headers, body, ...request } }) => ({
      ...request,
      headers: withoutLength(headers),
      body: body === undefined ? "" : JSON.stringify(body),
    }));
  if (sent.length > 0) return sent;
  if (type === null) return [{ path }];
  const body = JSON.stringify({ type, [type.toLowerCase()]: { container_id: { value: "c" } } });
  return [{ method: "POST", path, headers: { "Content-Type": "application/json" }, body }];
}

const rows = [
  ...AGENT_CALLS.map(({ type }) => ["/api/v1", type] as const),
  ...EXECUTOR_CALLS.map(({ type }) => ["/api/v1/executor", type] as const),
  ...AGENT_PATHS.map(({ path }) => [path, null] as const),
];

// One agent per call, because a call might otherwise wait for a container that another call launched.
test.each(rows)("%s %s", async (path, type) => {
  const errors: string[] = [];
  const error = (event: string, fields: object = {}) =>
    void errors.push(`${event} ${JSON.stringify(fields)}`);
  const silent = () => undefined;
  const logger = { debug: silent, info: silent, warn: silent, error };
  const agent = await new Rig().startAgent();
  const options = { agent, version: "0.1.0", logger, host: "127.0.0.1", port: 0 };
  const http = await startAgentHttp({ ...options, workDirectory: "/nonexistent" });
  const random = seededRandom(`${path} ${type}`);
  const requests = requestsTo(path, type);
  for (let i = 0; i < MUTANTS; i++) {
    const mutated = mutateRequest(random, requests[i % requests.length] ?? {});
    const { status, text, close } = await requestHead(http.port, mutated);
    const description = `${JSON.stringify(mutated)}: ${status} ${text}`;
    if (status !== 501) expect(status, description).toBeLessThan(500);
    if (status >= 400 && status !== 404 && status !== 501) expect(text, description).not.toBe("");
    close();
  }
  expect(errors).toEqual([]);
  await http.close();
});
