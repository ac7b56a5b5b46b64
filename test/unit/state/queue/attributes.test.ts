// The master's queue and the frameworks see the same attributes of an agent.
import { expect, it } from "vitest";
import { FOREVER, Lab } from "./lab.ts";

it.each([
  ["r0", "a0"],
  ["r1", "a1"],
])("starts a job and a service that ask for the rack %s on %s", async (rack, agentId) => {
  const lab = new Lab({ cpus: [4, 4] });
  const constraints = [{ attribute: "rack", operator: "IS", value: rack }];
  await lab.job("work", FOREVER, { placement: { constraints } });
  await lab.service("/a/web", { constraints: [["rack", "IS", rack]] });
  await lab.run(10);
  expect(lab.launches).toMatchObject([
    { name: "work", agentId },
    { name: "/a/web", agentId },
  ]);
});
