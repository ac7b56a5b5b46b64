// Config files and named volumes through the CLI, with real containers.
// Guards: nothing beyond test/system/containers/named-volumes.test.ts.
import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const BINARY = Buffer.from(Array.from({ length: 400_000 }, (_, at) => (at * 7) % 256));
const md5 = (data: string | Buffer) => createHash("md5").update(data).digest("hex");

let directory: string;
let runtime: PreparedRuntime;
let cluster: TestCluster;
let image: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-configs-"));
  runtime = await chooseRuntime("containerd", directory);
  image = runtime.image ?? "";
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    hasServices: true,
    agentFlags: runtime.agentFlags,
  });
  await cluster.ready();
  await eventually("the services", () => getJson(`http://${cluster.services?.api}/v2/apps`));
  await writeFile(join(directory, "blob"), BINARY);
});

afterAll(async () => {
  await cluster?.destroy();
  await runtime?.close();
  await rm(directory, { recursive: true, force: true });
});

async function cli(...args: readonly string[]): Promise<string> {
  const env = { TEPUI_MASTER: cluster.apis.join(), TEPUI_SERVICES: cluster.services?.api ?? "" };
  const result = await tepui(args, { env });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout;
}

async function stdoutOfWeb(): Promise<string> {
  const { tasks } = (await getJson(`http://${cluster.services?.api}/v2/apps/shop/web/tasks`)) as {
    tasks: { id: string }[];
  };
  return await eventually("the output", async () => {
    const output = await cli("logs", tasks[0]?.id ?? "");
    return output.includes("done") && output;
  });
}

test("a service's files roll out and back", async () => {
  const [definition, conf] = [join(directory, "web.yaml"), join(directory, "web.conf")];
  await writeFile(conf, "\ufeffone\r\n");
  await writeFile(
    definition,
    `id: /shop/web
cpus: 0.1
mem: 32
cmd: busybox md5sum /etc/passwd /opt/new/blob; busybox stat -c '%a %n' /etc/passwd /check; /check; exec sleep 600
container: { docker: { image: "${image}", parameters: [{ key: read-only, value: "true" }] } }
configs:
  - { file: web.conf, containerPath: /etc/passwd }
  - { file: blob, containerPath: /opt/new/blob }
  - { content: "#!/bin/sh\\n(echo >> /etc/passwd) 2>&1; echo done", containerPath: /check, mode: 0555 }
`,
  );
  await cli("service", "apply", definition);
  const first = await stdoutOfWeb();
  for (const part of [md5(await readFile(conf)), md5(BINARY), "444 /etc/passwd", "555 /check", "Read-only"])
    expect(first).toContain(part);
  expect(await cli("service", "apply", definition)).toBe("no changes\n");
  await writeFile(conf, "two");
  expect(await cli("service", "apply", "--dry-run", definition)).toMatch(
    /^.*updated\n +configs\(\/etc\/passwd\): 8 bytes, sha256 \w+ → 3 bytes, sha256 3fc4ccfe7458\n$/,
  );
  await cli("service", "update", "shop/web", "--config-file", `${conf}:/etc/passwd`);
  expect(await stdoutOfWeb()).toContain(md5("two"));
  expect(await cli("service", "show", "shop/web")).toContain("config file /opt/new/blob: 400000 bytes");
  await cli("service", "rollback", "shop/web");
  expect(await stdoutOfWeb()).toBe(first);
});

test("a job with more copies than fit into one command gets its file, and so does a plain process", async () => {
  const flag = (path: string) => ["--config-file", `${directory}/blob:${path}`];
  const check = (path: string) => `busybox md5sum ${path} | grep ${md5(BINARY)}`;
  await cli(
    "job",
    "run",
    "--name",
    "sum",
    "-n",
    "6",
    "--image",
    image,
    ...flag("/blob"),
    "--",
    check("/blob"),
  );
  await cli("run", "--image", image, "-u", "1200", ...flag("/blob"), "--", check("/blob"));
  await cli("run", ...flag("etc/blob"), "--", check("etc/blob"));
});

test("a named volume outlives its service, and tepui why explains a wait for it", async () => {
  const mount = (volume: string) => ["--image", image, "-v", volume];
  await cli(
    "service",
    "run",
    "--name",
    "shop/db",
    ...mount("data:/data"),
    "--",
    "echo one > /data/a; exec sleep 600",
  );
  await cli("service", "update", "shop/db", "-v", "logs:/logs", "--", "cp /data/a /logs/b; exec sleep 600");
  await cli(
    "job",
    "run",
    "--name",
    "shop.wait",
    ...mount("logs:/l:ro"),
    "--",
    "until grep one /l/b; do sleep 0.1; done",
  );
  await cli("service", "rm", "shop/db");
  expect(await cli("run", ...mount("shop/data:/d"), "--", "cat /d/a")).toContain("one");
  await cli(
    "service",
    "run",
    "-d",
    "--name",
    "shop/big",
    "--cpus",
    "99",
    ...mount("data:/data"),
    "--",
    "true",
  );
  expect(await cli("why", "shop/big")).toMatch(
    /short of \d.* CPUs; request less\n +shop\/data is on .*, so the task can run only there/,
  );
});
