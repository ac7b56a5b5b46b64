// A deleted service's task on an unreachable agent keeps its namespace from being deleted.
// Guards: data.

import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";

const test = clusterTests({ agents: [{ cpus: 2 }] });

test("the refusal names the agent, and its remedy works", async (cluster) => {
  const { admin, agents } = cluster;
  await cluster.createNamespace("shop");
  const kim = await cluster.member("kim", "shop");
  await kim.run("service run --name web -- 'exec sleep 600'");
  await agents[0]?.stop("SIGKILL");
  await admin.shows("agents list", /unreachable/i);
  await kim.run("service rm web");
  const remedy = `agents mark-gone ${agents[0]?.hostname}`;
  expect(await admin.fails("namespace rm shop")).toContain(`tepui ${remedy}`);
  await admin.run(remedy);
  await admin.run("namespace rm shop");
});
