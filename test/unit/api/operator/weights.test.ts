// Weights over the API: the cases that the recordings do not cover.
import { describe, expect, it } from "vitest";
import { parseInitialWeights } from "../../../../src/host/config/initial-weights.ts";
import { call, sendRequest, subscribe } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

const JSON_TYPE = { "Content-Type": "application/json" };

function update(port: number, ...weight_infos: readonly object[]) {
  return call(port, "/api/v1", { type: "UPDATE_WEIGHTS", update_weights: { weight_infos } });
}

function put(port: number, body: string) {
  return sendRequest(port, { method: "PUT", path: "/master/weights", headers: JSON_TYPE, body });
}

async function weights(port: number) {
  return JSON.parse((await sendRequest(port, { method: "GET", path: "/weights" })).text);
}

describe("weights", () => {
  it("are rounded to thousandths and listed by role", async () => {
    const { port } = await startApi();
    expect(await update(port, { role: "web", weight: 1.23456 }, { role: " dev ", weight: 2 })).toMatchObject({
      status: 200,
      text: "",
    });
    expect(await weights(port)).toEqual([
      { role: "dev", weight: 2 },
      { role: "web", weight: 1.235 },
    ]);
  });

  it("in a body that is nested too deeply are rejected", async () => {
    const { port } = await startApi();
    const { status, text } = await put(port, "[".repeat(100_000) + "]".repeat(100_000));
    expect([status, text]).toEqual([400, expect.stringContaining("Nested deeper than 200 levels")]);
  });

  it("take the last value for a duplicate role", async () => {
    const { port } = await startApi();
    await put(port, '[{"role":"dev","weight":2},{"role":"dev","weight":3}]');
    expect(await weights(port)).toEqual([{ role: "dev", weight: 3 }]);
  });

  it("that are invalid fail the whole call", async () => {
    const { port } = await startApi();
    const rejected = async (weight: number) =>
      (await update(port, { role: "ok", weight: 1 }, { role: "dev", weight })).text;
    expect(await rejected(0)).toContain("Invalid weight '0': Weights must be positive");
    expect(await rejected(0.0004)).toContain("Weights must be between 0.001 and 1000000");
    expect(await rejected(1e9)).toContain("Weights must be between 0.001 and 1000000");
    const many = Array.from({ length: 1_001 }, (_, n) => ({ role: `r${n}`, weight: 2 }));
    expect((await update(port, ...many)).text).toBe("More than 1000 weights at once (WEIGHTS_PER_CALL_MAX)");
    expect(await weights(port)).toEqual([]);
  });

  it("in a malformed body are rejected with the reason", async () => {
    const { port } = await startApi();
    expect((await put(port, "{")).text).toMatch(/^Failed to parse update weights request JSON '{': /);
    const shapeless = await put(port, '[{"role":"dev"}]');
    expect(shapeless.status).toBe(400);
    expect(shapeless.text).toMatch(/^Failed to convert weights JSON array to protobuf /);
  });

  it("cannot be set with a method that Mesos does not support here", async () => {
    const { port } = await startApi();
    const response = await sendRequest(port, {
      method: "POST",
      path: "/weights",
      headers: JSON_TYPE,
      body: "[]",
    });
    expect(response).toMatchObject({ status: 405, headers: { allow: "GET, PUT" } });
    expect(response.text).toContain("Expecting one of { 'GET', 'PUT' }, but received 'POST'.");
  });

  it("are served only by the leader", async () => {
    const { master, port } = await startApi();
    master.loseLeadership(OTHER);
    expect((await put(port, "[]")).headers.location).toBe("//127.0.0.2:5050/master/weights");
    expect((await sendRequest(port, { method: "GET", path: "/weights" })).status).toBe(307);
  });
});

describe("roles", () => {
  it("include those with a framework or a weight, and their ancestors", async () => {
    const { port } = await startApi();
    const framework = await subscribe(port, {
      user: "root",
      name: "f",
      roles: ["eng/ads"],
      capabilities: [{ type: "MULTI_ROLE" }],
    });
    await update(port, { role: "eng", weight: 2 }, { role: "ops/night", weight: 1 });
    const listed = JSON.parse((await call(port, "/api/v1", { type: "GET_ROLES" })).text).get_roles.roles;
    expect(listed).toMatchObject([
      { name: "eng", weight: 2 },
      { name: "eng/ads", weight: 1, frameworks: [{}] },
      { name: "ops", weight: 1 },
      { name: "ops/night", weight: 1 },
    ]);
    const legacy = JSON.parse((await sendRequest(port, { method: "GET", path: "/roles" })).text).roles;
    expect(legacy.map(({ name, weight }: { name: string; weight: number }) => [name, weight])).toEqual(
      listed.map(({ name, weight }: { name: string; weight: number }) => [name, weight]),
    );
    framework.close();
  });
});

describe("--weights", () => {
  it("is a list of role=weight", () => {
    expect(parseInitialWeights(["dev=2.5", " web = 1 "])).toEqual([
      { role: "dev", weightMillis: 2_500 },
      { role: "web", weightMillis: 1_000 },
    ]);
    expect(() => parseInitialWeights(["dev"])).toThrow('--weights "dev" is not of the form role=weight');
    expect(() => parseInitialWeights(["dev=x"])).toThrow("Weights must be positive");
    expect(() => parseInitialWeights(["a b=1"])).toThrow("contains backspace or whitespace");
  });
});
