// The agents of `tepui up` share a host, so every command knows them by the names that `up` prints.
// Guards: nothing.
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { eventually, freePorts } from "../../support/cluster.ts";
import { startTepui, tepui } from "../../support/tepui.ts";

test("commands accept and print the names of the agents", async () => {
  const [directory, port] = [mkdtempSync(join(tmpdir(), "tepui-up-")), await freePorts()];
  const flags = "--masters 1 --agents 2 --runtime process --example none".split(" ");
  const up = startTepui(["up", ...flags, "--port", `${port}`, "--data-dir", directory]);
  onTestFinished(async () => {
    up.child.kill("SIGINT");
    await up.ended;
    await rm(directory, { recursive: true, force: true });
  });
  await eventually("the cluster to be up", () => up.stdout().includes("The cluster is running"));
  const env = { TEPUI_MASTER: `127.0.0.1:${port}` };
  const run = async (command: string) => {
    const { code, stdout, stderr } = await tepui(command.split(" "), { env });
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  };

  expect(await run("agents drain a1")).toMatch(/^a1 .* drained/m);
  expect(await run("agents show a2")).toMatch(/^name:? +a2$/im);
  expect(await run("run -- true")).toContain("launching on a2");
  await run("volume create data --size 10M --agent a2");
  for (const command of ["volume ls", "state", "events"]) {
    const output = await run(command);
    expect(output, command).toMatch(/\ba2\b/);
    expect(output, command).not.toContain(hostname());
  }
  // Kubernetes derives the name of a claim's node from this field.
  expect(await run("volume ls --json")).toContain(`"hostname": "${hostname()}"`);
  const networks = JSON.parse(await run("network ls --json"));
  expect(networks.agents).toContainEqual(expect.objectContaining({ hostname: hostname(), agentName: "a1" }));
  const window = await tepui("maintenance schedule a1 --start +1h".split(" "), { env });
  expect(window.stderr).toContain(`all agents of a host: use '${hostname()}'`);
  await run("service run --name site --instances 2 --cpus 0.1 -- sleep 600");
  expect(await run("ps")).toMatch(/ marathon +a2 +running/);
  expect((await run("ps -q a2")).match(/^site/gm)).toHaveLength(2);
  expect(await run("agents reactivate A1")).toMatch(/^a1 .* active/m);
  expect(await run("why site")).toContain("instances of service site run on a2");
  await eventually("the move", async () => / a2 +a1$/m.test(await run("rebalance --dry-run")));
  expect(await run("agents drain a2 --dry-run")).not.toContain(hostname());
  const ambiguous = await tepui(["agents", "drain", hostname()], { env });
  expect(ambiguous.stderr).toMatch(/use a name \(a\d, a\d\)/);
});
