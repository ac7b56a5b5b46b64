// `/v2/groups` over a real socket, including incremental rendering of the tree.
import { expect, it } from "vitest";
import { createServicesApi } from "../../../../../src/frameworks/services/api/server.ts";
import { defaultSettings } from "../../../../../src/frameworks/services/definitions/index.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { sendRequest } from "../../../api/support/client.ts";
import { app, FakeLeadership, FakeServices, pod, running, stateOf } from "./fake-services.ts";

it("renders the parts of the tree that embed selects", async () => {
  const instances = [running("/shop/web", 1), running("/shop/db", 2, "one")];
  const services = new FakeServices(
    stateOf([app("/shop/web"), app("/a"), app("/b"), pod("/shop/db")], instances),
  );
  const api = createServicesApi({
    leadership: new FakeLeadership({ services }),
    settings: defaultSettings,
    serverInfo: { version: "0.0.0", masters: [] },
    clock: nodeClock,
    logger: silentLogger,
  });
  const { port } = await api.listen("127.0.0.1", 0);
  const get = async (path: string) => JSON.parse((await sendRequest(port, { path })).text);
  const root = await get("/v2/groups");
  const shop = await get("/v2/groups/shop?embed=group.apps&embed=group.apps.tasks&embed=group.apps.counts");
  const bare = await get("/v2/groups?embed=group.groups");
  await api.close();
  const ids = (all: readonly { readonly id: string }[]) => all.map(({ id }) => id);
  expect([ids(root.apps), ids(root.groups), ids(root.groups[0].apps)]).toEqual([
    ["/a", "/b"],
    ["/shop"],
    ["/shop/web"],
  ]);
  expect(root.groups[0].pods[0]).toMatchObject({ id: "/shop/db", status: "STABLE" });
  expect(root.apps[0]).not.toHaveProperty("tasksRunning");
  expect(shop).toMatchObject({ id: "/shop", pods: [], enforceRole: false });
  expect(shop.apps[0]).toMatchObject({ tasksRunning: 1, tasks: [{ appId: "/shop/web" }] });
  expect([bare.apps, bare.groups[0].apps]).toEqual([[], []]);
});
