// Tests the default bridge on hosts whose firewall drops packets by default. Each machine is a network namespace, so
// the host is not affected.
// Guards: nothing.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { NetworkRecord } from "../../../src/agents/networks/records.ts";
import { run } from "../../netns/commands.ts";
import { createNetwork, type LabNetwork } from "../../netns/network.ts";
import { eventually } from "../../support/cluster.ts";
import { CHECKOUT, unpackVersion } from "../../support/old-version.ts";
import { networkLeftovers, PLUGINS, removeLeases } from "./network-leftovers.ts";

/** Derived from the pid, because another test run may share this machine. */
const PREFIX = `10.212.${process.pid % 250}.`;
const GATEWAY = `${PREFIX}1`;
const PUBLISHED_PORT = 31_000;
const SCRIPT = join(import.meta.dirname, "join-network.ts");
/** The last release that relied on the CNI firewall plugin alone. */
const OLD_RELEASE = "dc2333f2";
const OLD_SCRIPT = "test/e2e/networks/join.ts";

/** Docker's and ufw's policies, with the final REJECT rule of RHEL's iptables service. */
const HOST_RULES = `*filter
:INPUT DROP [0:0]
:FORWARD DROP [0:0]
:OUTPUT ACCEPT [0:0]
:DOCKER-USER - [0:0]
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A FORWARD -j DOCKER-USER
-A FORWARD -i docker0 -j ACCEPT
-A FORWARD -j REJECT --reject-with icmp-host-prohibited
-A DOCKER-USER -j RETURN
COMMIT
*nat
COMMIT
`;

type Place = readonly string[];

let dir: string;
let lab: LabNetwork;
let machine: Place;
let other: Place;
const servers: ChildProcess[] = [];

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-firewall-"));
  lab = await createNetwork(`tepui-fw-${process.pid}`, ["machine", "other"]);
  machine = [...lab.inside("machine"), "env", `PATH=${dir}/bin:${process.env.PATH}`];
  other = lab.inside("other");
});

afterEach(async () => {
  for (const server of servers.splice(0)) server.kill("SIGKILL");
  await agent(SCRIPT, "leave");
  await lab.destroy();
  await removeLeases(PREFIX);
  await rm(dir, { recursive: true, force: true });
});

function runIn([program = "", ...prefix]: Place, args: readonly string[], input?: string): Promise<string> {
  return run(program, [...prefix, ...args], input);
}

function agent(script: string, ...args: readonly string[]): Promise<string> {
  return runIn(machine, [process.execPath, script, dir, PLUGINS, `${PREFIX}0/24`, ...args]);
}

async function useBackend(backend: string): Promise<void> {
  await mkdir(join(dir, "bin"));
  for (const name of ["iptables", "iptables-restore", "iptables-save", "ip6tables"])
    await symlink(`/usr/sbin/xtables-${backend}-multi`, join(dir, "bin", name));
}

async function reaches(from: Place, address: string, port: number): Promise<boolean> {
  const response = await runIn(from, ["busybox", "nc", "-w", "2", address, String(port)]).catch(() => "");
  return response === "hello\n";
}

async function serve(place: Place, port: number): Promise<void> {
  const [program = "", ...prefix] = place;
  const args = [...prefix, "busybox", "nc", "-ll", "-p", String(port), "-e", "/bin/echo", "hello"];
  servers.push(spawn(program, args, { stdio: "ignore" }));
  await eventually("the server to listen", async () =>
    (await runIn(place, ["ss", "-ltnH"])).includes(`:${port} `),
  );
}

/** Sets up a container's network, with a server on port 80 that is published on `hostPort`. */
async function startContainer(id: string, hostPort: number, script = SCRIPT) {
  await agent(script, "join", id, String(hostPort));
  const { joined } = JSON.parse(
    await readFile(join(dir, "networks", id, "network.json"), "utf8"),
  ) as NetworkRecord;
  const place = ["nsenter", `--net=${joined?.namespace}`];
  await serve(place, 80);
  return { place, address: joined?.networks[0]?.ip_addresses?.[0]?.ip_address ?? "" };
}

const loadHostRules = () => runIn(machine, ["iptables-restore"], HOST_RULES);
const reachesPublishedPort = (from: Place) => reaches(from, lab.address("machine"), PUBLISHED_PORT);
const rules = async () => (await runIn(machine, ["iptables", "-S"])).split("\n");

test.each(["nft", "legacy"])(
  "only published ports are open under a DROP policy (iptables-%s)",
  async (backend) => {
    await useBackend(backend);
    await loadHostRules();
    const hostRules = await rules();
    const web = await startContainer("web", PUBLISHED_PORT);
    const client = await startContainer("client", PUBLISHED_PORT + 1);
    await Promise.all([serve(other, 80), serve(machine, 53), serve(machine, 22)]);
    const connections = async () => ({
      published: await reachesPublishedPort(other),
      // `other` has no route to the containers, so this needs masquerading.
      outgoing: await reaches(client.place, lab.address("other"), 80),
      betweenContainers: await reaches(client.place, web.address, 80),
      dns: await reaches(client.place, GATEWAY, 53),
    });
    const allWork = { published: true, outgoing: true, betweenContainers: true, dns: true };
    expect(await connections()).toEqual(allWork);
    expect(await reachesPublishedPort(web.place)).toBe(true);
    expect((await rules()).filter((rule) => !/TEPUI-|CNI-/.test(rule))).toEqual(hostRules);

    // A reload removes every rule that the host's firewall does not know.
    await loadHostRules();
    await agent(SCRIPT, "repair");
    expect(await connections()).toEqual(allWork);
    const repaired = await rules();
    await agent(SCRIPT, "repair");
    expect(await rules()).toEqual(repaired);

    await runIn(other, ["ip", "route", "add", `${PREFIX}0/24`, "via", lab.address("machine")]);
    expect(await Promise.all([reaches(other, web.address, 80), reaches(web.place, GATEWAY, 22)])).toEqual([
      false,
      false,
    ]);
    await runIn(machine, ["iptables", "-A", "CNI-ADMIN", "-s", lab.address("other"), "-j", "REJECT"]);
    expect(await reachesPublishedPort(other)).toBe(false);
  },
);

test.each(["nft", "legacy"])("restored rules converge in both directions (iptables-%s)", async (backend) => {
  await useBackend(backend);
  await loadHostRules();
  const foreign = ['dnat name: "podman" id: "other"', "-j", "CNI-DN-FOREIGN"];
  await startContainer("old", PUBLISHED_PORT);
  await runIn(machine, ["iptables", "-t", "nat", "-N", "CNI-DN-FOREIGN"]);
  await runIn(machine, [
    "iptables",
    "-t",
    "nat",
    "-A",
    "CNI-HOSTPORT-DNAT",
    "-m",
    "comment",
    "--comment",
    ...foreign,
  ]);
  // The rules of the CNI firewall plugin, for another program and for an earlier release.
  await runIn(machine, ["iptables", "-N", "CNI-FORWARD"]);
  for (const source of ["10.88.0.2", `${PREFIX}2`])
    await runIn(machine, ["iptables", "-A", "CNI-FORWARD", "-s", source, "-j", "ACCEPT"]);
  expect(await reachesPublishedPort(other)).toBe(true);
  const saved = await runIn(machine, ["iptables-save"]);
  const flowsOf = (address: string) => runIn(machine, ["conntrack", "--dump", "--reply-src", address]);
  expect(await flowsOf(`${PREFIX}2`)).not.toBe("");
  for (const server of servers.splice(0)) server.kill("SIGKILL");
  await agent(SCRIPT, "leave");
  expect(await flowsOf(`${PREFIX}2`)).toBe("");
  await startContainer("new", PUBLISHED_PORT);

  await runIn(machine, ["iptables-restore"], saved);
  // The jump to the chain remains.
  const [chain = ""] = /TEPUI-\w+-FORWARD/.exec(saved) ?? [];
  await runIn(machine, ["iptables", "-F", chain]);
  await agent(SCRIPT, "repair");
  expect(await reachesPublishedPort(other)).toBe(true);
  const repaired = await runIn(machine, ["iptables-save"]);
  expect(repaired).not.toMatch(new RegExp(`"old|${PREFIX}2\\b`));
  expect(repaired).toMatch(/-s 10\.88\.0\.2\/32 -j ACCEPT/);
  expect(repaired).toMatch(/podman.* -j CNI-DN-FOREIGN/);

  // A repair that changes nothing causes no further notification. Rewriting a chain would reset its counters.
  const counters = () => runIn(machine, ["iptables", "-S", chain, "-v"]);
  await agent(SCRIPT, "repair");
  expect(await counters()).toMatch(/-c [1-9]/);
});

test("the bridge, its ports and forwarding are restored", async () => {
  const web = await startContainer("web", PUBLISHED_PORT);
  await serve(other, 80);
  const bridge = "$(ip -brief link | grep -o '^tepui-[0-9a-f]*')";
  for (const script of [
    `ip link delete ${bridge}`,
    `ip link set ${bridge} down; ip address flush dev ${bridge}`,
    "echo 0 > /proc/sys/net/ipv4/ip_forward",
  ]) {
    await runIn(machine, ["sh", "-ec", script]);
    await agent(SCRIPT, "repair");
    expect([await reachesPublishedPort(other), await reaches(web.place, lab.address("other"), 80)]).toEqual([
      true,
      true,
    ]);
  }
});

test("a launch names the missing kernel module", async () => {
  await mkdir(join(dir, "bin"));
  const script =
    "#!/bin/sh\n{ echo 'Extension conntrack not supported'; echo 'line 5 failed'; } >&2; exit 4\n";
  await writeFile(join(dir, "bin", "iptables-restore"), script, { mode: 0o755 });
  await expect(agent(SCRIPT, "join", "web")).rejects.toThrow(/conntrack not supported.*kernel-modules-extra/);
});

test("a ruleset that nft has saved loads, and iptables can use its tables again", async () => {
  await useBackend("nft");
  await startContainer("old", PUBLISHED_PORT);
  await runIn(machine, ["iptables", "-A", "CNI-ADMIN", "-s", "192.0.2.1", "-j", "DROP"]);
  const saved = await runIn(machine, ["nft", "list", "ruleset"]);
  for (const server of servers.splice(0)) server.kill("SIGKILL");
  await agent(SCRIPT, "leave");
  await startContainer("new", PUBLISHED_PORT);
  await runIn(machine, ["nft", "--file", "-"], `flush ruleset\n${saved}`);
  await agent(SCRIPT, "repair");
  expect(await reachesPublishedPort(other)).toBe(true);
  expect(await rules()).toContain("-A CNI-ADMIN -s 192.0.2.1/32 -j DROP");
  await startContainer("next", PUBLISHED_PORT + 1);
  expect(await reaches(other, lab.address("machine"), PUBLISHED_PORT + 1)).toBe(true);
});

test("a container of an earlier release becomes reachable, and is cleaned up", async () => {
  const sources = await unpackVersion(OLD_RELEASE, join(dir, "old"));
  const script = join(sources, OLD_SCRIPT);
  await mkdir(dirname(script), { recursive: true });
  await writeFile(script, await run("git", ["-C", CHECKOUT, "show", `${OLD_RELEASE}:${OLD_SCRIPT}`]));
  await loadHostRules();
  await startContainer("old", PUBLISHED_PORT, script);
  expect(await reachesPublishedPort(other)).toBe(false);
  await agent(SCRIPT, "repair");
  expect(await reachesPublishedPort(other)).toBe(true);
  for (const server of servers.splice(0)) server.kill("SIGKILL");
  await agent(SCRIPT, "leave");
  expect(await networkLeftovers(machine, PREFIX, dir)).toEqual([]);
});
