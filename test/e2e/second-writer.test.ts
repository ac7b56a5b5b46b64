// The CLI warns before several instances write to one volume, and asks on a terminal.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  eventually,
  getJson,
  startTestCluster,
  TEPUI_COMMAND,
  type TestCluster,
} from "../support/cluster.ts";
import { tepui } from "../support/tepui.ts";

let cluster: TestCluster;
let env: Record<string, string>;

const service = (words: string) => tepui(["service", ...words.split(" ")], { env });

async function instances(): Promise<number> {
  const { app } = (await getJson(`http://${cluster.services?.api}/v2/apps/db`)) as {
    app: { instances: number };
  };
  return app.instances;
}

/** @returns the exit code */
async function onTerminal(words: string, response: string): Promise<number> {
  const command = `${TEPUI_COMMAND.join(" ")} service ${words}`;
  const child = spawn("script", ["-qefc", command, "/dev/null"], {
    env: { ...process.env, ...env, SHELL: "/bin/sh" },
  });
  child.stdout.on("data", (bytes) => String(bytes).includes("[y/N]") && child.stdin.write(`${response}\n`));
  return (await once(child, "exit"))[0];
}

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1, hasServices: true });
  await cluster.ready();
  env = { TEPUI_MASTER: cluster.masters.map(({ api }) => api).join() };
  await eventually("the services to start", async () => (await service("ls")).code === 0);
});

afterAll(() => cluster.destroy());

test("autoscaling is held with a warning, and scaling by hand warns or asks", async () => {
  const created = await service(
    "run db -v data:data --min-instances 2 --max-instances 2 --cpu-target 1 -- sleep 600",
  );
  expect(created).toMatchObject({ code: 0, stderr: expect.stringContaining("not scaled up automatically") });
  expect(await instances()).toBe(1);
  expect((await service("update db --no-autoscaling")).stderr).not.toContain("Warning");

  expect([await onTerminal("scale db 2", "n"), await instances()]).toEqual([1, 1]);
  expect([await onTerminal("scale db 2", "y"), await instances()]).toEqual([0, 2]);
  const scripted = await service("scale db 3");
  expect(scripted).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("3 instances of /db will write"),
  });
  const shared = await service("run db -v data:data -n 4 --shared-volumes --dry-run -- sleep 600");
  expect(shared).toMatchObject({ code: 0, stderr: expect.not.stringContaining("Warning") });
}, 120_000);

test("a single instance on shared storage without the label gets a warning, and the label ends it", async () => {
  const apps = `http://${cluster.services?.api}/v2/apps`;
  const driverOptions = { type: "none", o: "bind", device: "/srv/files" };
  const container = {
    docker: { image: "busybox" },
    volumes: [{ name: "files", containerPath: "/files", driverOptions }],
  };
  const app = { id: "/files", instances: 2, constraints: [["hostname", "IS", "nowhere"]], container };
  await fetch(apps, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(app),
  });
  for (const words of ["scale files 1", "restart files"])
    expect((await service(`${words} --force --detach`)).stderr).toMatch(
      /Warning: .*TEPUI_SHARED_VOLUMES=false/,
    );
  const { stderr } = await service("update files --label TEPUI_SHARED_VOLUMES=false --force --detach");
  expect(stderr).toContain("/files has one writer");
  expect(stderr).not.toContain("Warning");
  expect(await getJson(`${apps}/files`)).toMatchObject({
    app: { upgradeStrategy: { maximumOverCapacity: 0 }, unreachableStrategy: "disabled" },
  });
});
