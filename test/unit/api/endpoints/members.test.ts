// /tepui/v1/members: redirects, request validation and how outcomes are reported.
import { describe, expect, it } from "vitest";
import type { MembersOutcome } from "../../../../src/master/members.ts";
import { sendRequest } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

const PATH = "/tepui/v1/members";
const ADD = { kind: "add-learner", id: "m4", raftAddress: "10.0.0.4:5052", apiAddress: "[::1]:5050" };

async function post(port: number, body: unknown) {
  const response = await sendRequest(port, { method: "POST", path: PATH, body: JSON.stringify(body) });
  return { status: response.status, text: response.text, location: response.headers.location };
}

describe("the leader", () => {
  it("lists the members", async () => {
    const { port } = await startApi();
    const response = await sendRequest(port, { path: PATH });
    const view = JSON.parse(response.text);
    expect(view).toMatchObject({ leader: "m1", lastIndex: expect.any(Number) });
    expect(view.members[1]).toMatchObject({ id: "m2", kind: "voter", apiAddress: "127.0.0.2:5050" });
  });

  it("executes a valid request", async () => {
    const { master, port } = await startApi();
    for (const change of [ADD, { kind: "promote", id: "m4" }, { kind: "remove", id: "m2" }])
      expect((await post(port, change)).status).toBe(200);
    expect(master.changes).toEqual([
      {
        kind: "add-learner",
        id: "m4",
        contact: { raftAddress: "10.0.0.4:5052", apiAddress: "[::1]:5050" },
      },
      { kind: "promote", id: "m4" },
      { kind: "remove", id: "m2" },
    ]);
    expect(JSON.parse((await post(port, { kind: "transfer" })).text)).toEqual({ leader: "m2" });
    const unknown = await post(port, { kind: "transfer", id: "m9" });
    expect([unknown.status, JSON.parse(unknown.text)]).toEqual([409, { refused: "unknown-member" }]);
  });

  it("normalizes addresses and adds the default ports", async () => {
    const { master, port } = await startApi();
    await post(port, { ...ADD, raftAddress: "M4.example", apiAddress: "http://[0::1]/" });
    const contact = { raftAddress: "m4.example:5052", apiAddress: "[::1]:5050" };
    expect(master.changes).toEqual([{ kind: "add-learner", id: "m4", contact }]);
  });

  it.each([
    ["no JSON", "{"],
    ["a body that is not an object", "[]"],
    ["no kind", JSON.stringify({ id: "m4" })],
    ["an unknown kind", JSON.stringify({ ...ADD, kind: "explode" })],
    ["no id", JSON.stringify({ ...ADD, id: undefined })],
    ["an id that --member cannot express", JSON.stringify({ ...ADD, id: "a b" })],
    ["an empty id", JSON.stringify({ ...ADD, id: "" })],
    ["an id that is too long", JSON.stringify({ ...ADD, id: "x".repeat(256) })],
    ["an address with a wrong port", JSON.stringify({ ...ADD, raftAddress: "10.0.0.4:x" })],
    ["no address", JSON.stringify({ ...ADD, apiAddress: undefined })],
  ])("rejects %s with 400", async (_, body) => {
    const { master, port } = await startApi();
    const response = await sendRequest(port, { method: "POST", path: PATH, body });
    expect(response.status).toBe(400);
    expect(master.changes).toEqual([]);
  });

  it("rejects an oversized body and other methods", async () => {
    const { port } = await startApi();
    expect((await sendRequest(port, { method: "POST", path: PATH, body: "x".repeat(20_000) })).status).toBe(
      413,
    );
    expect((await sendRequest(port, { method: "DELETE", path: PATH })).status).toBe(405);
  });

  it.each([
    ["busy", 409],
    ["not-caught-up", 409],
    ["already-member", 409],
    ["lost-leadership", 503],
    ["stopped", 503],
  ] as const)("reports the failure %s as a %d", async (reason, status) => {
    const { master, port } = await startApi();
    master.nextChange = { kind: "refused", reason } satisfies MembersOutcome;
    const response = await post(port, ADD);
    expect([response.status, JSON.parse(response.text)]).toEqual([status, { refused: reason }]);
  });
});

describe("a follower", () => {
  it("redirects to the leader", async () => {
    const { master, port } = await startApi();
    master.loseLeadership(OTHER);
    expect(await post(port, ADD)).toMatchObject({ status: 307, location: `//127.0.0.2:5050${PATH}` });
    expect(master.changes).toEqual([]);
  });

  it("redirects if it lost leadership during the request", async () => {
    const { master, port } = await startApi();
    master.nextChange = { kind: "refused", reason: "not-leader" };
    expect((await post(port, ADD)).status).toBe(503);
  });
});
