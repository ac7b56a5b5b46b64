// Containers with networks of their own, made by CNI's real plugins. Machines are network namespaces, so that nothing outside
// of them is touched.
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/prepare-runtime.ts";
import { present } from "../../../src/kernel/assert.ts";
import { problemOf, run } from "../../netns/commands.ts";
import { createNetwork, type LabNetwork } from "../../netns/network.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { type Running, startTepui } from "../../support/tepui.ts";
import { removeLeases, traces } from "./network-leftovers.ts";

/** Of this test alone: another one may run on this machine at the same time. */
const PREFIX = `10.210.${process.pid % 250}.`;
const SUBNET = `${PREFIX}0/24`;
const PLUGINS = "/usr/lib/cni";
const SERVE = "busybox nc -ll -p 80 -e /bin/echo hello";

/** A plugin that notes what it is told, passes the result on, and takes the network's file away. */
const LISTENER = (folder: string) => `#!/bin/sh
told=$(cat)
printf '%s\\n' "$told" >>${folder}/heard
rm -f ${folder}/lab.conflist
result=\${told#*'"prevResult":'}
[ "$CNI_COMMAND" = DEL ] || printf %s "\${result%\\}}"
`;

let directory: string;
let lab: LabNetwork;
let runtime: PreparedRuntime;
let cluster: TestCluster;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-networks-"));
  lab = await createNetwork(`tepui-net-${process.pid}`, ["machine", "other"]);
  await writeFile(join(directory, "lab.conflist"), JSON.stringify(labNetwork()));
  await writeFile(join(directory, "listener"), LISTENER(directory), { mode: 0o755 });
  runtime = await chooseRuntime("containerd", directory);
  const plugins = ["--network-cni-plugins-dir", `${directory}:${PLUGINS}`];
  const flags = ["--bridge-subnet", SUBNET, "--network-cni-config-dir", directory, ...plugins];
  cluster = await startTestCluster({
    masters: 1,
    // Nobody outside is asked.
    masterFlags: ["--dns-port", "5353", "--dns-forwarders", "none"],
    inside: lab.inside("machine"),
    agentFlags: [...runtime.agentFlags, ...flags],
  });
});

afterAll(async () => {
  await cluster?.destroy();
  await runtime?.close();
  await lab?.destroy();
  await removeLeases(PREFIX);
  await rm(directory, { recursive: true, force: true });
});

function labNetwork(): object {
  const ipam = { type: "host-local", dataDir: join(directory, "leases"), subnet: "10.211.0.0/24" };
  const plugins = [
    { type: "bridge", bridge: "lab0", ipam },
    { type: "listener", colour: "red" },
  ];
  return { cniVersion: "1.0.0", name: "lab", plugins };
}

function tepuiRun(...words: readonly string[]): Running {
  const master = present(cluster.apis[0], "a master");
  return startTepui(["run", "--master", master, ...words], { inside: lab.inside("machine") });
}

/** What a port answers to a host of the lab; undefined if nobody answers. */
async function answer(from: string, address: string, port: number): Promise<string | undefined> {
  const [program = "", ...words] = [...lab.inside(from), "busybox", "nc", "-w", "2", address, String(port)];
  return (await run(program, words).catch(() => "")) || undefined;
}

const remains = () => traces(lab.inside("machine"), PREFIX, cluster.dataDirectory);

test("a published port answers another machine, and names are known inside, also after the agent was killed; then nothing is left", async () => {
  const image = present(runtime.image ?? undefined, "an image");
  const server = tepuiRun("--image", image, "-p", "31080:80", "--", `echo at=$MESOS_CONTAINER_IP; ${SERVE}`);
  const ask = () => answer("other", lab.address("machine"), 31_080);
  expect(await eventually("an answer", ask)).toBe("hello\n");
  await eventually("where it is published", () => server.stderr().includes(":31080"));
  const address = await eventually("its address", () => /at=([\d.]+)/.exec(server.stdout())?.[1]);
  expect(address.startsWith(PREFIX)).toBe(true);

  const agent = present(cluster.agents[0], "an agent");
  await agent.end("SIGKILL");
  agent.start();
  const script = `busybox nc ${address} 80; busybox nslookup -type=a leader.mesos`;
  const client = await tepuiRun("--network", "bridge", "--", script).ended;
  // The master listens on the loopback of the machine, which is the gateway in there.
  expect(client.stdout).toMatch(/hello[\s\S]*Name:\s+leader\.mesos\s+Address: 10\.210\.\d+\.1\n/);
  expect(await ask()).toBe("hello\n");
  expect(await remains()).not.toEqual([]);
  server.child.kill("SIGINT");
  await server.ended;
  await eventually("all to be gone", async () => (await remains()).length === 0);
});

test("none has loopback only; a network that is not there is named", async () => {
  const image = present(runtime.image ?? undefined, "an image");
  const [none, unknown] = await Promise.all([
    tepuiRun("--image", image, "--network", "none", "--", "ip -o link | wc -l; ip -o link").ended,
    tepuiRun("--network", "nowhere", "--", "true").ended,
  ]);
  expect(none.stdout).toMatch(/^1\n1: lo: .*UP/);
  expect(unknown.code).toBe(1);
  expect(unknown.stderr).toContain(
    `CNI network "nowhere" not found in ${directory}; available networks: "lab"`,
  );
});

test("a network by name: its plugins hear what Mesos' do, and the same at the end, whatever its file says then", async () => {
  const image = present(runtime.image ?? undefined, "an image");
  const { stdout } = await tepuiRun("--image", image, "--network", "lab", "--", "ip -o addr; cat /etc/hosts")
    .ended;
  expect(stdout).toContain("eth0    inet 10.211.0.2/24");
  expect(stdout).toMatch(/10\.211\.0\.2 [\w-]+\n/);
  const heard = await eventually("its end", async () => {
    const lines = (await readFile(join(directory, "heard"), "utf8")).trim().split("\n");
    return lines.length === 2 && lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  });
  expect(heard[0]).toMatchObject({
    cniVersion: "1.0.0",
    name: "lab",
    colour: "red",
    args: { "org.apache.mesos": { network_info: { name: "lab" } } },
    prevResult: { ips: [{ address: "10.211.0.2/24" }] },
  });
  expect(heard[1]).toEqual(heard[0]);
  const leases = async () =>
    (await readdir(join(directory, "leases", "lab"))).filter((name) => /^\d/.test(name));
  await eventually("its address to be free again", async () => (await leases()).length === 0);
});

test("an agent that is killed at any call of a plugin has nothing left by the next one", async () => {
  const folder = join(directory, "killed");
  const work = async (plugins: string, ...words: readonly string[]) => {
    const program = join(import.meta.dirname, "join-network.ts");
    const [enter = "", ...rest] = [
      ...lab.inside("machine"),
      process.execPath,
      program,
      folder,
      plugins,
      SUBNET,
    ];
    return (await problemOf(enter, [...rest, ...words])) === null ? "done" : "killed";
  };
  const calls = ["ADD loopback", "ADD bridge", "ADD firewall", "ADD portmap", "DEL bridge"];
  const joined = calls.map(async (call) => {
    const [command = "", plugin = ""] = call.split(" ");
    return work(await deadlyPlugins(join(folder, call), plugin, command), "join", call.replace(" ", "-"));
  });
  expect(await Promise.all(joined)).toEqual(["killed", "killed", "killed", "killed", "done"]);
  const left = () => traces(lab.inside("machine"), PREFIX, folder);
  expect(await left()).not.toEqual([]);
  expect(await work(PLUGINS, "leave")).toBe("killed");
  expect(await work(PLUGINS, "leave")).toBe("done");
  expect(await left()).toEqual([]);
  expect(await readdir(join(folder, "networks"))).toEqual([]);
});

/** CNI's own; one of them kills whoever calls it with the command, the first time, and goes on. */
async function deadlyPlugins(folder: string, fatal: string, command: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  for (const name of await readdir(PLUGINS)) {
    if (name !== fatal) await symlink(join(PLUGINS, name), join(folder, name));
  }
  const real = join(PLUGINS, fatal);
  const kill = `if [ "$CNI_COMMAND" = ${command} ]; then ln -sf ${real} "$0"; kill -KILL $PPID; fi`;
  await writeFile(join(folder, fatal), `#!/bin/sh\n${kill}\nexec ${real}\n`, { mode: 0o755 });
  return folder;
}
