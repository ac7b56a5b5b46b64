// Redaction of stores, Mesos' messages, audit records and doctor's findings.
import { deflateRawSync } from "node:zlib";
import { expect, it } from "vitest";
import { decodeStored, encodedTaskInfo } from "../../../../src/contract/codec/encoded.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { TaskInfo, TaskStatus } from "../../../../src/contract/types.ts";
import { ConfigStore, configKeyOf } from "../../../../src/frameworks/runtime/config-store.ts";
import { parseStored, readStored, typeOfKey } from "../../../../src/frameworks/runtime/records/codec.ts";
import { inflate } from "../../../../src/frameworks/services/store/codec.ts";
import { clusterRule } from "../../../../src/host/bundle/redaction/cluster.ts";
import { newPlaceholders } from "../../../../src/host/bundle/redaction/placeholders.ts";
import { redactDoctor } from "../../../../src/host/bundle/report.ts";
import { checkBackups, checkProblems } from "../../../../src/host/doctor/problems.ts";
import { endFields } from "../../../../src/kernel/declarations/launch-failure.ts";
import { packValue } from "../../../../src/state/codec/packing.ts";
import { remainKey } from "../../../../src/state/namespaces/remains.ts";
import type { StoreValue } from "../../../../src/state/stores.ts";
import { completeRecord } from "../../../records/complete.ts";
import { RECORDED_RELEASES, recorded, TYPES_BY_STORE } from "../../../records/recorded.ts";
import { hasMarker, MARKER } from "../../../support/markers.ts";

const hide = newPlaceholders();
const redact = <Value>(value: Value) => clusterRule(value, hide, {}) as Value;
const change = <Entry extends StoreValue>(name: string, put: readonly Entry[]) => ({
  store: { owner: "", name },
  put,
});
const spec = (definition: object) => JSON.stringify(completeRecord("spec", { definition }));
const deflated = (json: string) => JSON.stringify({ deflated: deflateRawSync(json).toString("base64") });
const task = (fields: Partial<TaskInfo>) => ({
  wire: encodedTaskInfo({ name: "a", task_id: { value: "a" }, agent_id: { value: "a" }, ...fields }),
});
const docker = (key: string, value: string) =>
  task({ container: { type: "DOCKER", docker: { image: "a", parameters: [{ key, value }] } } });

const data = Buffer.from(MARKER);
const labels = { labels: ["name", "VIP_CUSTOMER", "TEPUI_TOKEN"].map((key) => ({ key, value: MARKER })) };
const executor = {
  executor_id: { value: "a" },
  name: MARKER,
  data,
  labels,
  command: { value: MARKER },
  later: MARKER,
};

it.each(
  Object.entries({
    "an unknown store": {
      ...change("other", [{ key: MARKER, value: `{"id":"${MARKER}"}` }]),
      deleted: [MARKER],
    },
    "the keys that a deleted namespace has left": {
      remains: [remainKey({ kind: "store entries", name: `a/other/${MARKER}` })],
    },
    "an unknown kind of record": change("jobs", [{ key: `later/${MARKER}`, value: `{"id":"${MARKER}"}` }]),
    "an invalid record": change("jobs", [{ key: "job/a", value: `{"id":"${MARKER}"}` }]),
    "a compressed record": change("marathon", [{ key: "spec/a", value: deflated(spec({ cmd: MARKER })) }]),
    "a record with a password": change("marathon", [
      { key: "spec/a", value: MARKER, secret: true, redacted: spec({ cmd: MARKER }) },
    ]),
    "a secret": change("secrets/", [{ key: "secret/a", value: `"${MARKER}"` }]),
    "a Kubernetes object": change("kubernetes-a.data", [
      { key: `object:/${MARKER}`, value: `1 1 1 0 identity 0 ${btoa(MARKER)}` },
    ]),
    "Docker's CA": change("docker", [{ key: "pki", value: JSON.stringify({ cert: MARKER, key: MARKER }) }]),
    "a cached build": change("docker", [{ key: `builds/a/${MARKER}`, value: "" }]),
    "an image": {
      image: {
        config: JSON.stringify({ config: { Env: [`A=${MARKER}`] }, history: [{ created_by: MARKER }] }),
      },
    },
    "a task's data and secret": task({
      data,
      command: { environment: { variables: [{ name: "A", secret: { value: { data } } }] } },
    }),
    "an unknown protobuf field": { wire: `${task({}).wire}\xfa\x7f\x0c${MARKER}` },
    "an undecodable task": { wire: `\xff${MARKER}` },
    "an executor": { wire: executor },
    "a task with an executor": { wire: { task_id: { value: "a" }, executor } },
    "a framework": { spec: { roles: [], wire: { webui_url: MARKER, labels } } },
    "a status": {
      status: { uuid: null, data, wire: { message: `Command exited with status 1 ${MARKER}`, labels, data } },
    },
    "Docker's --env": docker("env", `A=b=${MARKER}`),
    "Docker's --log-opt": docker("log-opt", `splunk-token=${MARKER}`),
    "Docker's --mount": docker("mount", `type=volume,"volume-opt=o=user=a,password=${MARKER}"`),
    "the audit record of a repository": { orders: [{ kind: "BackupRepositoryChanged", about: [MARKER] }] },
  }),
)("redacts %s", (_, value) => {
  expect(hasMarker(packValue(value))).toBe(true);
  expect(hasMarker(packValue(redact(value)))).toBe(false);
});

it("gives equal values equal placeholders, but only within a bundle", () => {
  const { put } = redact(
    change("marathon", [{ key: "spec/a", value: deflated(spec({ env: { A: "db1", B: "db2" } })) }]),
  );
  const { wire } = redact(task({ command: { environment: { variables: [{ name: "C", value: "db1" }] } } }));
  const [variable] = decodeStored(messageTypes.TaskInfo, wire)?.command?.environment?.variables ?? [];
  expect(parseStored(put[0]?.value ?? "", inflate)).toMatchObject({
    definition: { env: { A: variable?.value, B: hide("db2") } },
  });
  expect(new Set([variable?.value, hide("db2"), newPlaceholders()("db1")]).size).toBe(3);
});

it("stores a config file under the digest of its placeholder, where the framework's new tasks look for it", () => {
  const writes = new ConfigStore([]).split([
    ["spec/a", spec({ configs: [{ containerPath: "a", content: MARKER }] })],
  ]);
  const { put } = redact(
    change(
      "marathon",
      [...writes].flat().map(([key, value]) => ({ key, value: `${value}`, version: 1 })),
    ),
  );
  const [file] = JSON.parse(new ConfigStore(put).entries[0]?.value ?? "").definition.configs;
  expect(put.map(({ key }) => key)).toEqual([configKeyOf(file), "spec/a"]);
  expect(hasMarker(packValue(put))).toBe(false);
});

it.each(["Command terminated with signal Killed", "Failed to launch container: Failed to fetch a"])(
  "keeps the codes that an earlier release reported only as %j",
  (message) => {
    const wire: TaskStatus = { task_id: { value: "a" }, state: "TASK_FAILED", message };
    const redacted = redact({ uuid: null, wire }).wire;
    expect(redacted.message).toBe(hide(message));
    expect(endFields(redacted)).toEqual(endFields(wire));
  },
);

it.each(RECORDED_RELEASES)("the records of %s stay readable", (release) => {
  for (const [store, types] of Object.entries(TYPES_BY_STORE))
    for (const { key, value } of redact(change(store, recorded(release, store))).put) {
      const type = typeOfKey(types, key);
      if (type !== undefined)
        expect(readStored(type, value, inflate), `${store} ${key}`).toMatchObject({ ok: true });
    }
});

it("redacts what doctor quotes from statuses and errors", () => {
  const problems = [
    { kind: "service-failing", severity: "critical", text: `A ${MARKER}`, view: "services", id: "/web" },
  ] as never;
  const backup = { error: MARKER, isStale: false } as never;
  const findings = [...checkProblems(problems), ...checkBackups([{ self: "m1", backup }])];
  const redacted = redactDoctor(
    { findings: findings.map((each) => ({ ...each, scope: "cluster" })), problems },
    hide,
  );
  expect(hasMarker(packValue(redacted))).toBe(false);
  expect(redacted.findings[0]?.message).toBe("no built-in framework is down");
  expect(redacted.problems).toMatchObject([{ kind: "service-failing", id: "/web" }]);
});

it.each([
  ["the task exceeded its time limit of 5 s", ""],
  ["2 of 9 tasks failed; task 3: Command exited with status 1", ""],
  ["task 3: ", `the task exceeded its time limit of 5 s ${MARKER}`],
])("keeps %j in the message of a job's run", (kept, confidential) => {
  const run = recorded("f4763dd8", "jobs").find(({ key }) => key.startsWith("run/"));
  const end = { at: 0, outcome: "failed", message: kept + confidential };
  const value = JSON.stringify({ ...JSON.parse(run?.value ?? ""), end });
  const { put } = redact(change("jobs", [{ key: "run/1", value }]));
  expect(JSON.parse(put[0]?.value ?? "").end.message).toBe(kept + hide(confidential));
});
