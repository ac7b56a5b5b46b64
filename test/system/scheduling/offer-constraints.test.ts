// Tests offer constraints over plain HTTP: filtering of offers, the explanation in `tepui why`, updates, and
// persistence across a failover.
// Guards: nothing.
import { afterEach, beforeEach, expect, test } from "vitest";
import { eventually, getJson, postJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";
import { type Json, RecordStream } from "../../unit/api/support/client.ts";

let cluster: TestCluster;
let second: RunningCommand | undefined;

beforeEach(async () => {
  const agentFlags = ["--attributes", "rack:r1"];
  cluster = await startTestCluster({ masters: 3, agents: 1, cpus: 2, mem: 512, agentFlags });
  await cluster.ready();
  second = startTepui([
    "agent",
    ...cluster.apis.flatMap((api) => ["--master", api]),
    ...["--port", String(cluster.port + 91)],
    ...["--work-dir", `${cluster.dataDirectory}/second`],
    ...["--runtime", "process", "--resources", "cpus:1;mem:256", "--attributes", "rack:r22;zone:z"],
  ]);
  await eventually("the second agent to be registered", async () => {
    const { api } = await cluster.leader();
    return ((await getJson(`http://${api}/state`)) as Json).slaves.length === 2;
  });
});

afterEach(async () => {
  second?.child.kill("SIGTERM");
  await second?.ended;
  await cluster.destroy();
});

const INFO = {
  user: "root",
  name: "picky",
  failover_timeout: 600,
  roles: ["a"],
  capabilities: [{ type: "MULTI_ROLE" }],
};

const inRack = (regex: string) => ({
  role_constraints: {
    a: {
      groups: [
        {
          attribute_constraints: [
            { selector: { attribute_name: "rack" }, predicate: { text_matches: { regex } } },
          ],
        },
      ],
    },
  },
});

test("offers only agents that satisfy the constraints, before and after an update", async () => {
  const leader = await cluster.leader();
  const port = Number(leader.api.split(":").at(-1));
  const headers = { "Content-Type": "application/json", Accept: "application/json" };
  const subscribe = { framework_info: INFO, offer_constraints: inRack("r2+") };
  const stream = await RecordStream.open(port, {
    method: "POST",
    path: "/api/v1/scheduler",
    headers,
    body: JSON.stringify({ type: "SUBSCRIBE", subscribe }),
  });
  const id = (await stream.nextOf("SUBSCRIBED")).subscribed.framework_id;
  expect(await racksOffered(stream)).toEqual(["r22"]);

  const { stdout } = await tepui(["why", "picky", "--master", leader.api]);
  expect(stdout).toContain(
    'fails the offer constraints of role a: attribute rack is "r1", required: a match of /r2+/',
  );

  const update_framework = { framework_info: { ...INFO, id }, offer_constraints: inRack("r1") };
  const response = await fetch(`http://${leader.api}/api/v1/scheduler`, {
    method: "POST",
    headers: { ...headers, "Mesos-Stream-Id": stream.streamId() },
    body: JSON.stringify({ type: "UPDATE_FRAMEWORK", framework_id: id, update_framework }),
  });
  expect([response.status, await response.text()]).toEqual([200, ""]);
  expect(await racksOffered(stream)).toEqual(["r1"]);

  await leader.stop("SIGKILL");
  stream.close();
  const next = await cluster.leader();
  const frameworks = (await postJson(`http://${next.api}/api/v1`, { type: "GET_FRAMEWORKS" })) as Json;
  const [framework] = frameworks.get_frameworks.frameworks;
  expect(framework).toMatchObject({ connected: false, offer_constraints: inRack("r1") });
});

async function racksOffered(stream: RecordStream): Promise<string[]> {
  const { offers } = (await stream.nextOf("OFFERS")).offers;
  return offers.map(({ attributes }: Json) => attributes[0].text.value);
}
