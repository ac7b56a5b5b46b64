// The endpoint at which clients wait for the next leader.
import { expect, test } from "vitest";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

test("a response names the term only for a client that asks, and only while there is a leader", async () => {
  const { master, port } = await startApi();
  const termFor = async (headers = {}) =>
    (await fetch(`http://127.0.0.1:${port}/health`, { headers })).headers.get("tepui-term");
  const asks = { "tepui-masters": "1" };
  expect([await termFor(), await termFor(asks)]).toEqual([null, `1 ${master.status().groupId}`]);
  master.loseLeadership(null);
  expect(await termFor(asks)).toBeNull();
});

test("a request is held until there is a leader", async () => {
  const { master, port } = await startApi();
  const get = (query: string) => fetch(`http://127.0.0.1:${port}/tepui/v1/leader${query}`);
  master.loseLeadership(null);
  const held = get("?after=0").then((response) => response.json());
  expect(await (await get("")).json()).toMatchObject({ leader: null, term: 1 });
  master.loseLeadership(OTHER);
  expect(await held).toMatchObject({ leader: "127.0.0.2:5050", term: 1 });
  for (const after of ["", "-1", "x", "1e3"]) expect((await get(`?after=${after}`)).status).toBe(400);
});
