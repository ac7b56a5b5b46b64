// Replays requests recorded from a Mesos agent against a Tepui agent that has run the same tasks.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";
import type { TestResponse } from "../../unit/api/support/client.ts";
import { sendRequest } from "../../unit/api/support/client.ts";
import { AGENT_DIFFERENCES, AGENT_OUT_OF_SCOPE } from "./agent-differences.ts";
import { responseDifferences } from "./compare.ts";
import type { Difference } from "./differences.ts";
import { bodyOf, type Ids, namesOf, type Recording, recordingOf, withIds } from "./recordings.ts";
import { registeredAgent, TestFramework, withoutLength } from "./target.ts";

const RECORDED_RESOURCES = "cpus:2;mem:4096;disk:8192;ports:[31000-32000]";
/** Node adds these headers because Tepui keeps connections alive. */
const CONNECTION_HEADERS: ReadonlySet<string> = new Set(["Connection", "Keep-Alive"]);

/** Recorded from the master; agents respond the same way. */
const SHARED_WITH_MASTER = ["legacy/logging-toggle", "legacy/system-stats.json"];
const inScope = [...namesOf("agent"), ...SHARED_WITH_MASTER].filter(
  (name) => !AGENT_OUT_OF_SCOPE.some(({ exchange }) => exchange.test(name)),
);
const used = new Set<Difference>();
let cluster: TestCluster;
let framework: TestFramework;
let agentPort: number;

beforeAll(async () => {
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    agentFlags: ["--resources", RECORDED_RESOURCES, "--attributes", "rack:r1;zone:z1"],
  });
  const port = Number((await cluster.ready()).api.split(":")[1]);
  agentPort = Number(cluster.agents[0]?.api.split(":")[1]);
  const target = { port, agentId: () => registeredAgent(port) };
  const before = await TestFramework.start(target);
  await runTask(before, "t-finish", "true", "TASK_FINISHED");
  await before.tearDown();
  framework = await TestFramework.start(target);
  await runTask(framework, "t-finish", "echo out; echo err >&2", "TASK_FINISHED");
  await framework.launchRecorded();
});

afterAll(async () => {
  await cluster.destroy();
});

async function runTask(by: TestFramework, taskId: string, shell: string, end: string): Promise<void> {
  await by.launch(taskId, shell);
  await by.nextStatus(end);
}

it.each(inScope)("%s", async (name) => {
  const ids = framework.ids();
  const recording = withLocalPaths(recordingOf(name));
  const response = await send(recording, ids);
  const unexplained = responseDifferences(recording, response, ids).filter((line) => {
    const row = AGENT_DIFFERENCES.find(({ exchange, what }) => exchange.test(name) && what.test(line));
    if (row !== undefined) used.add(row);
    return row === undefined;
  });
  expect(unexplained).toEqual([]);
});

it("uses every entry in the table of expected differences", () => {
  expect(AGENT_DIFFERENCES.filter((row) => !used.has(row)).map(({ what }) => String(what))).toEqual([]);
});

/** Rewrites sandbox paths to the test's work directory and to `runs/latest`, because container ids differ. */
function withLocalPaths(recording: Recording): Recording {
  const text = JSON.stringify(recording)
    .replaceAll("/var/lib/mesos/agent", join(cluster.dataDirectory, "a1"))
    .replaceAll(/\/runs\/[0-9a-f-]{36}/g, "/runs/latest");
  return JSON.parse(text) as Recording;
}

async function send(recording: Recording, ids: Ids): Promise<TestResponse> {
  const { method, path, headers } = recording.request;
  const body = bodyOf(recording, ids);
  const response = await sendRequest(agentPort, {
    method,
    path: withIds(path, ids),
    headers: withoutLength(headers),
    ...(body === undefined ? {} : { body }),
  });
  return { ...response, headerNames: response.headerNames.filter((name) => !CONNECTION_HEADERS.has(name)) };
}
