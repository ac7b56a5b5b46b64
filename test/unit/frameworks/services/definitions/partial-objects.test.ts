// An object may omit every field that has an evident default. The stored definition is complete.
import { expect, test } from "vitest";
import { parseJob } from "../../../../../src/frameworks/jobs/definitions/parse.ts";
import { Requests, sleep } from "./samples.ts";

const upgradeStrategy = { minimumHealthCapacity: 0 };
const surge = (maximumOverCapacity: number) => ({
  upgradeStrategy: { ...upgradeStrategy, maximumOverCapacity },
});
const mount = (volume: object) => ({
  container: { type: "MESOS", volumes: [{ containerPath: "data", ...volume }] },
});

test.each([
  [{ upgradeStrategy }, surge(1)],
  [{ upgradeStrategy, ...mount({ name: "data" }) }, surge(0)],
  [{ upgradeStrategy, labels: { MARATHON_SINGLE_INSTANCE_APP: "true" } }, surge(0)],
  [{ upgradeStrategy: { maximumOverCapacity: 0.2 } }, { upgradeStrategy: { minimumHealthCapacity: 1 } }],
  [
    { unreachableStrategy: { inactiveAfterSeconds: 60 } },
    { unreachableStrategy: { expungeAfterSeconds: 60 } },
  ],
  [mount({ hostPath: "/data" }), mount({ mode: "RW" })],
  [
    { container: { type: "MESOS", linuxInfo: { ipcInfo: { shmSize: 64 } } } },
    { container: { linuxInfo: { ipcInfo: { mode: "PRIVATE" } } } },
  ],
])("an app with %j", (fields, expected) => {
  const requests = new Requests();
  expect(requests.post({ id: "a", ...sleep, ...fields })).toBeUndefined();
  expect(requests.putGroup("/g", { apps: [{ id: "a", ...sleep, ...fields }] })).toBeUndefined();
  for (const id of ["/a", "/g/a"]) expect(requests.app(id)).toMatchObject(expected);
});

test("a partial update keeps the strategy's other field", () => {
  const requests = new Requests();
  requests.post({ id: "a", ...sleep, upgradeStrategy: { maximumOverCapacity: 0.2 } });
  expect(requests.put("/a", { upgradeStrategy })).toBeUndefined();
  expect(requests.app("/a")).toMatchObject(surge(0.2));
});

test("a pod needs no kinds", () => {
  const requests = new Requests();
  const containers = [{ name: "c", resources: {}, image: { id: "nginx" } }];
  expect(requests.postPod({ id: "/p", scaling: { instances: 2 }, containers })).toBeUndefined();
  expect(requests.desired.specs.get("/p")?.definition).toMatchObject({
    scaling: { kind: "fixed", instances: 2 },
    containers: [{ image: { kind: "DOCKER" } }],
  });
});

test.each([
  [{}, "NEVER"],
  [{ retries: 2 }, "ON_FAILURE"],
  [{ policy: "NEVER", activeDeadlineSeconds: 5 }, "NEVER"],
])("a job with the restart %j", (restart, policy) => {
  expect(parseJob({ id: "j", run: { ...sleep, restart } })).toMatchObject({
    value: { run: { restart: { policy } } },
  });
});
