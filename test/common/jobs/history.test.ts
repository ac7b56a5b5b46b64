// For how long the results of jobs stay, and what a user learns once they are gone.
// Guards: data.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { FULL_STORE_RESULT_MS_MIN } from "../../../src/frameworks/jobs/core/limits.ts";
import { COMPLETED_TASKS_MAX } from "../../../src/state/limits.ts";
import { clusterTests } from "../cluster/tests.ts";
import type { User } from "../cluster/user.ts";
import { sleeper } from "../services/running.ts";

const WEB = sleeper("", 0.1, { id: "web" });

let kim: User;

const test = clusterTests({ agents: [{ cpus: 64, mem: 64_000 }] }, async (cluster) => {
  await cluster.createNamespace("lab", "--max store=1 --max share=100");
  kim = await cluster.member("kim", "lab");
});

test.inProcessOnly(
  "fresh results stay in a full store, and older ones give way to a service",
  async (cluster) => {
    const submit = `job submit --name sweep --env TEXT=${"x".repeat(100_000)} -- true`;
    const ids = [(await kim.run(submit)).trim()];
    await kim.run(`job wait ${ids[0]}`);
    while (ids.length < 11) ids.push((await kim.run(submit)).trim());
    await kim.run(`job wait ${ids.join(" ")}`);
    expect(await kim.fails(submit)).toMatch(/Delete unused .*submissions/);
    await kim.run(`job rm ${ids.pop()}`);
    const latest = (await kim.run(submit)).trim();
    await kim.run(`job wait ${latest}`);
    expect(await kim.fails("service apply -", WEB)).toContain("limit store");

    await cluster.services[0]?.stop("SIGTERM");
    await sleep(FULL_STORE_RESULT_MS_MIN);
    cluster.services[0]?.start();
    await cluster.ready();
    await kim.shows("job runs", latest);
    await kim.run("service apply -", WEB);
    await kim.run(`job wait ${latest}`);
    for (const line of ["job wait ID", "job logs ID", "job submit --after ID -- true"])
      expect(await kim.fails(line.replace("ID", `${ids[0]}`))).toContain("has finished and was removed");
  },
);

test.inProcessOnly("logs finds the runs whose tasks the masters have dropped", async ({ admin }) => {
  const [id, removed] = [
    (await kim.run("job run early -d -- echo 42")).trim(),
    (await kim.run("job submit -- true")).trim(),
  ];
  await kim.run(`job wait ${id} ${removed}`);
  await kim.run(`job rm ${removed}`);
  await kim.run("job run pair --instances 2 -- echo 7");
  const other = await admin.run(
    `job run early-2 -d --instances ${COMPLETED_TASKS_MAX} --cpus 0.1 --mem 32 -- true`,
  );
  await admin.run(`job wait ${other.trim()}`);
  expect(await kim.run("ps -a")).not.toContain(id);
  for (const name of ["early", id, `lab.early_${id}.0.1`]) expect(await kim.run(`logs ${name}`)).toBe("42\n");
  expect(await admin.run("logs lab/early")).toBe("42\n");
  expect(await kim.run("logs pair")).toBe("7\n7\n");
  for (const line of [`logs ${removed}`, `cp ${removed}:stdout .`])
    expect(await kim.fails(line)).toContain("has finished and was removed");
});
