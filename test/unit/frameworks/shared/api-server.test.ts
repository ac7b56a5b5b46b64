// The API server with the routes of two frameworks, one of which is not active.
import { afterEach, expect, it } from "vitest";
import { json } from "../../../../src/frameworks/shared/api/reply.ts";
import { mount } from "../../../../src/frameworks/shared/api/route.ts";
import { ApiServer } from "../../../../src/frameworks/shared/api/server.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

let server: ApiServer;
afterEach(() => server.close());

/** @param onWait runs whenever a request waits, which takes no real time */
async function start(cores: Record<string, string>, onWait = (): void => undefined) {
  let nowMs = 0;
  server = new ApiServer({
    routes: ["red", "blue"].flatMap((name) =>
      mount(
        name,
        () => cores[name],
        [{ method: "GET", path: `/${name}`, permission: "view" }],
        (core) => json(core),
      ),
    ),
    leader: () => ({ isLeader: true }),
    clock: {
      ...nodeClock,
      monotonicMs: () => nowMs,
      after(ms, run) {
        nowMs += ms;
        onWait();
        return nodeClock.after(0, run);
      },
    },
    logger: silentLogger,
  });
  const { port } = await server.listen("127.0.0.1", 0);
  return async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    return [response.status, await response.json()];
  };
}

it("serves one framework while another is not active", async () => {
  const get = await start({ red: "red core" });
  expect(await get("/red")).toEqual([200, "red core"]);
  expect(await get("/blue")).toEqual([
    503,
    {
      message:
        "The blue framework has not started on the leader yet. If that lasts, tepui doctor shows the cause",
    },
  ]);
  expect(await get("/green")).toEqual([404, { message: "URI not found" }]);
});

it("holds a request until its framework has recovered", async () => {
  const cores: Record<string, string> = {};
  const get = await start(cores, () => Object.assign(cores, { blue: "recovered" }));
  expect(await get("/blue")).toEqual([200, "recovered"]);
});
