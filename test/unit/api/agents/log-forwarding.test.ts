// The leader's side of log forwarding, with an agent that the test plays.
// Guards: access.
import { expect, test } from "vitest";
import {
  forwardingProblem,
  openCollector,
  parseCollector,
} from "../../../../src/api/log-forwarding/collector.ts";
import { encryptedValues } from "../../../../src/api/store-keys/encrypted-values.ts";
import { LOG_FORWARDING_PATH } from "../../../../src/contract/task-logs.ts";
import { createSecretBox } from "../../../../src/host/auth/store-key.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { parseBody } from "../endpoints/parse-body.ts";
import { sendRequest } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

const [KEY, NEW_KEY] = ["a store key of at least 32 characters", "the new key of at least 32 characters"];
const COLLECTOR = { url: "https://u:sesame@logs.invalid/v1/logs?t=sesame", headers: { Token: "sesame" } };

async function start() {
  const { port, master } = await startApi({}, undefined, { secrets: createSecretBox([KEY]) });
  const call = (method: string, body?: object, query = "") =>
    sendRequest(port, {
      method,
      path: LOG_FORWARDING_PATH + query,
      ...(body && { body: JSON.stringify(body) }),
    });
  return { port, master, call };
}

test("the credentials reach agents, stay encrypted in the state, and follow a rotation of the store key", async () => {
  const { port, master, call } = await start();
  await call("PUT", COLLECTOR);
  const agent = new FakeAgent(port);
  agent.register();
  expect((await agent.nextOf("registered")).logCollector).toEqual(COLLECTOR);
  expect(JSON.parse((await call("GET")).text)).toEqual({ url: "https://logs.invalid/v1/logs", problems: [] });
  expect(JSON.stringify(master.state().logForwarding)).not.toContain("sesame");
  const withNewKey = () => openCollector(master.state(), createSecretBox([NEW_KEY]));
  expect(withNewKey()).toBe("unchanged");
  const secret = [...encryptedValues(master.state())][0]?.reencrypt(createSecretBox([NEW_KEY, KEY]));
  await master.submit({ kind: "reencrypt-secret", secret: assertDefined(secret ?? undefined, "secret") });
  expect(withNewKey()).toEqual(COLLECTOR);
  expect(forwardingProblem(master.state(), undefined)).toContain("needs an upgrade");
  await call("DELETE");
  expect(await agent.nextOf("ping")).toEqual({ kind: "ping", logCollector: null });
  expect(master.state()).not.toHaveProperty("logForwarding");
});

test("a collector that fails its test is saved only by force", async () => {
  const { port, master, call } = await start();
  const agent = new FakeAgent(port);
  agent.passesAdmission = false;
  agent.register();
  await agent.nextOf("registered");
  const response = call("PUT", COLLECTOR);
  const { id } = await agent.nextOf("admission-query");
  agent.send({ kind: "admission-result", id, status: "refused", reason: "got a 401" });
  expect(await response).toMatchObject({ status: 409, text: expect.stringContaining("got a 401") });
  expect(master.state().logForwarding).toBeUndefined();
  expect((await call("PUT", COLLECTOR, "?force=true")).status).toBe(200);
});

test.each([
  [" HTTP://Logs:4318 ", "http://logs:4318/v1/logs"],
  ["https://logs/otlp/", "https://logs/otlp/v1/logs"],
  ["https://logs/v1/logs/", "https://logs/v1/logs"],
  ["syslog+tls://[::1]", "syslog+tls://[::1]:6514"],
])("%s becomes %s", (given, url) => {
  expect(parseCollector({ url: given })).toEqual({ ok: true, value: { url } });
});

test.each([
  [{ url: "logs:4318" }, "must start with"],
  [{ url: "udp://logs" }, "must start with"],
  [{ url: "syslog+tcp://u:sesame@logs" }, "Syslog takes no"],
  [{ url: "http://logs", ca: "sesame" }, "Certificates need"],
  [{ url: "https://logs", ca: "sesame" }, "must be PEM"],
  [{ url: "https://logs", key: 1 }, '"key" must be a string'],
  [{ url: "https://logs", headers: { A: "sesame\r\nB: c" } }, "Each header"],
  [{ url: "https://logs", token: "sesame" }, 'Unknown field "token"'],
])("refuses %j", (fields, message) => {
  expect(parseBody("PUT /tepui/v1/log-forwarding", fields, parseCollector)).toEqual({
    ok: false,
    error: expect.stringContaining(message),
  });
});
