// Tests `tepui simulate` with an ordinary framework over HTTP while a command kills the simulated leader.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { launcherCommand } from "../../../src/host/launcher.ts";
import { freePorts } from "../../support/cluster.ts";

test("a job finishes when a command kills the simulated leader", async () => {
  const [program = "", ...args] = launcherCommand();
  const port = String(await freePorts());
  const flags = ["simulate", "--port", port, "--agents", "2", "--speed", "10"];
  const simulation = spawn(program, [...args, ...flags], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: simulation.stdout })[Symbol.asyncIterator]();
  try {
    const { value: first } = await lines.next();
    const [masters = ""] = /127\.0\.0\.1:\d+(, 127\.0\.0\.1:\d+){2}/.exec(String(first)) ?? [];
    const framework = new Framework({ masters, name: "from outside" });
    await framework.start();
    let hasKilledLeader = false;
    const job = runTasks(framework, [{ id: "one", cpus: 1, mem: 32, command: "sleep 30" }], {
      onUpdate: (_, { state }) => {
        if (state === "TASK_RUNNING" && !hasKilledLeader) simulation.stdin.write("leader dies for 5s\n");
        hasKilledLeader ||= state === "TASK_RUNNING";
      },
    });
    expect((await lines.next()).value).toMatch(/^leader dies: m\d$/);
    expect((await job).map(({ status, attempts }) => [status.state, attempts])).toEqual([
      ["TASK_FINISHED", 1],
    ]);
    await framework.stop({ teardown: true });
    expect((await lines.next()).value).toMatch(/^ended: leader dies: m\d$/);
    // A deprecated fault name is accepted, and reported under its current name.
    simulation.stdin.write("busy machine on a1 for 1s\n");
    expect((await lines.next()).value).toBe("process pause: a1");
  } finally {
    simulation.kill("SIGTERM");
  }
  await once(simulation, "exit");
});
