// An ingress gets its list of apps again only after a change, and only the apps that its user may view.
// Guards: access.
import { expect } from "vitest";
import {
  appsPoller,
  INGRESS_PATH,
  liveTasksOf,
  targetsOf,
} from "../../../src/frameworks/services/ingress/targets.ts";
import { clusterTests } from "../cluster/tests.ts";
import type { User } from "../cluster/user.ts";
import { appOf } from "./versions/observe.ts";

let [kim, lee] = [] as User[] as [User, User];

const test = clusterTests({}, async (cluster) => {
  for (const name of ["shop", "other"]) await cluster.createNamespace(name, "--max share=100");
  [kim, lee] = [await cluster.member("kim", "shop"), await cluster.member("lee", "other")];
});

test("the short list has the targets of the whole one, and is sent once for each change", async () => {
  const responses: object[] = [];
  const pollerOf = (user: User) =>
    appsPoller(async (path) => {
      const response = JSON.parse(await user.get(path));
      responses.push(response);
      return response;
    });
  const poll = pollerOf(kim);
  const container = { type: "DOCKER", docker: { image: "busybox" }, portMappings: [{ containerPort: 80 }] };
  const labels = { TEPUI_INGRESS: "true" };
  const mapped = {
    id: "/shop/mapped",
    instances: 0,
    container,
    networks: [{ mode: "container/bridge" }],
    labels,
  };
  await kim.run("service apply -", [appOf("web", "good", { labels }), mapped]);
  for (const count of [2, 1]) {
    await kim.run(`service scale web ${count}`);
    const { apps } = JSON.parse(await kim.get(INGRESS_PATH));
    expect([...targetsOf(apps).values()].map(({ length }) => length).sort()).toEqual([0, count]);
    for (const polled of [await poll(), await poll()])
      expect([targetsOf(polled), liveTasksOf(polled)]).toEqual([targetsOf(apps), liveTasksOf(apps)]);
    expect(responses.at(-1)).toEqual({ digest: expect.any(String) });
    expect(await pollerOf(lee)()).toEqual([]);
  }
});
