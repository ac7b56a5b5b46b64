// An ingress follows its routes in a stream, over a real socket.
// Guards: access.
import { createInterface } from "node:readline";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { requestStream } from "../../../../../src/cli/client/http.ts";
import { watchApps } from "../../../../../src/cli/client/ingress-routes.ts";
import { RouteFeed } from "../../../../../src/frameworks/services/api/route-feed.ts";
import { createServicesApi, type ServicesApi } from "../../../../../src/frameworks/services/api/server.ts";
import { defaultSettings } from "../../../../../src/frameworks/services/definitions/index.ts";
import { INGRESS_STREAMS_MAX } from "../../../../../src/frameworks/services/ingress/limits.ts";
import { type IngressApp, ROUTES_TYPE } from "../../../../../src/frameworks/services/ingress/targets.ts";
import type { Authorizer } from "../../../../../src/frameworks/shared/auth/gate.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { app, FakeLeadership, FakeServices, running, stateOf } from "./fake-services.ts";

const labels = { TEPUI_INGRESS: "true" };
const [WEB, DB, PLAIN] = [app("/shop/web", { labels }), app("/bank/db", { labels }), app("/plain")];
let api: ServicesApi | undefined;

afterEach(async () => {
  await api?.close();
});

async function listen(authorizer?: Authorizer) {
  const services = new FakeServices(stateOf([WEB, DB, PLAIN], [running(WEB.id, 1)]));
  const leadership = new FakeLeadership({ services });
  api = createServicesApi({
    leadership,
    settings: defaultSettings,
    serverInfo: { version: "0.0.0", masters: [] },
    clock: nodeClock,
    logger: silentLogger,
    ...(authorizer && { authorizer }),
  });
  const address = `127.0.0.1:${(await api.listen("127.0.0.1", 0)).port}`;
  const setState = (...args: Parameters<typeof stateOf>) =>
    vi.spyOn(services, "state").mockReturnValue(stateOf(...args));
  const open = () => requestStream(`http://${address}/v2/events`, { headers: { Accept: ROUTES_TYPE } });
  return { leadership, setState, open, watch: () => watchApps({ services: [address], master: [] } as never) };
}

const countsOf = (apps: readonly IngressApp[]) =>
  apps.map(({ id, backends }) => `${id} ${backends?.length}`).sort();

async function until(
  watch: AsyncGenerator<readonly IngressApp[]>,
  expected: readonly string[],
): Promise<void> {
  while (countsOf((await watch.next()).value).join() !== expected.join());
}

it("sends all apps once, and then only changes and heartbeats", async () => {
  const { open, setState } = await listen();
  const stream = await open();
  const lines = createInterface(stream)[Symbol.asyncIterator]();
  const next = async () => {
    const { apps, removed } = JSON.parse((await lines.next()).value ?? "");
    return [countsOf(apps), removed];
  };
  expect([await next(), await next()]).toEqual([
    [["/bank/db 0", "/shop/web 1"], []],
    [[], []],
  ]);
  setState([WEB, DB, PLAIN], [running(WEB.id, 1), running(DB.id, 2), running(PLAIN.id, 3)]);
  expect(await next()).toEqual([["/bank/db 1"], []]);
  setState([DB], [running(DB.id, 2)]);
  expect(await next()).toEqual([[], [WEB.id]]);
  stream.destroy();
});

it("an ingress polls once for each term, and forgets the apps of the earlier one", async () => {
  const { watch, setState, leadership } = await listen();
  const apps = watch();
  await until(apps, ["/bank/db 0", "/shop/web 1"]);
  setState([DB], [running(DB.id, 2)]);
  await until(apps, ["/bank/db 1"]);
  const requests = async () => {
    const { content } = await (api as ServicesApi).request({ rights: null, method: "GET", path: "/metrics" });
    return JSON.stringify(content).match(/responses.2xx[^}]*?"count\W*(\d+)/)?.[1];
  };
  expect(await requests()).toBe("1");
  leadership.leader = { services: new FakeServices(stateOf([WEB])) };
  await until(apps, ["/shop/web 0"]);
  await until(apps, ["/shop/web 0"]);
  await apps.return(undefined);
});

it("an ingress beyond INGRESS_STREAMS_MAX gets no stream, and polls", async () => {
  const { open, watch, setState } = await listen();
  // So many sockets would exceed the usual limit on open files.
  const size = vi.spyOn(RouteFeed.prototype, "size", "get").mockReturnValue(INGRESS_STREAMS_MAX - 1);
  onTestFinished(() => size.mockRestore());
  const last = await open();
  expect(last.statusCode).toBe(200);
  size.mockReturnValue(INGRESS_STREAMS_MAX);
  expect((await open()).statusCode).toBe(503);
  const apps = watch();
  await until(apps, ["/bank/db 0", "/shop/web 1"]);
  setState([DB]);
  expect(countsOf((await apps.next()).value)).toEqual(["/bank/db 0"]);
  await apps.return(undefined);
  last.destroy();
});

it.each([
  ["a member", { role: "member", memberships: [{ namespace: "shop", role: "developer", since: 1 }] }],
  ["a user with rules for paths", {}],
])("%s gets no stream, and polls the apps that it may view", async (_, identity) => {
  const services = [{ paths: ["/shop/%"], isAllowed: true }];
  const { open, watch, setState } = await listen(
    async () =>
      ({ status: 200, name: "kim", isAllowed: false, reason: "no", services, ...identity }) as never,
  );
  expect((await open()).statusCode).toBe(403);
  const apps = watch();
  expect(countsOf((await apps.next()).value)).toEqual(["/shop/web 1"]);
  setState([WEB, DB]);
  expect(countsOf((await apps.next()).value)).toEqual(["/shop/web 0"]);
  await apps.return(undefined);
});
