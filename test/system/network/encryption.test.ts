// The cluster network's encryption on three machines. Two containers exchange packets throughout, and the second machine
// captures its interface.
// Guards: access.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NetworkEncryption } from "../../../src/contract/network-listing.ts";
import type { Daemon, Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";

const TIMEOUT_MS = 300_000;
const POLL = { timeout: 90_000, interval: 500 };
const TRAFFIC = join(import.meta.dirname, "encryption-traffic.py");

let cluster: SetupCluster;
let shop: Environment;
let one: Machine;
let two: Machine;
let three: Machine;
let client: Daemon;
let serverAddress: string;

const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const asShop = (script: string) => cluster.workstation.run(script, { env: shop });
const encryption = async (verb: string): Promise<NetworkEncryption> =>
  JSON.parse(await asAdmin(`tepui network encryption ${verb} --json`));

async function deploy(name: string, { hostname }: Machine, seconds: number): Promise<void> {
  const definition = {
    id: `/shop/${name}`,
    cpus: 0.1,
    mem: 32,
    cmd: `trap exit TERM; sleep ${seconds} & wait`,
    container: { docker: { image: "busybox" } },
    constraints: [["hostname", "IS", hostname]],
    networks: [{ name: "cluster" }],
  };
  await cluster.workstation.write(join(cluster.workstation.home, `${name}.json`), JSON.stringify(definition));
  await asShop(`tepui service apply ${name}.json`);
}

/** The command prefix that enters the network of the container that sleeps this long. */
async function inContainer(machine: Machine, seconds: number): Promise<string> {
  const pid = await eventually(
    "the container",
    () => machine.run(`pgrep --exact --full 'sleep ${seconds}'`),
    POLL.timeout,
  );
  return `nsenter --net --target=${pid.trim()}`;
}

/** The client's totals: datagrams that returned, those that did not, and the exchanges on its one TCP connection. */
function totals(): { readonly returned: number; readonly lost: number; readonly exchanges: number } {
  return JSON.parse(client.log().trim().split("\n").at(-1) ?? "");
}

async function expectTraffic(): Promise<void> {
  const { returned, exchanges } = await eventually("the client's totals", totals, POLL.timeout);
  const hasGrown = () => totals().returned > returned + 50 && totals().exchanges > exchanges + 5;
  await eventually("more traffic", hasGrown, POLL.timeout, () => client.log().slice(-500));
}

/** The client counts a loss 200 datagrams late, and prints its totals every 20. */
async function settledLosses(): Promise<number> {
  const { returned } = totals();
  await eventually("more datagrams", () => totals().returned > returned + 240, POLL.timeout);
  return totals().lost;
}

/** Counts the packets on the second server's interface until the action has ended. */
async function capture(action: () => Promise<unknown>): Promise<Record<"clear" | "encrypted", number>> {
  const sniffer = two.start(`capture-${performance.now()}`, ["python3", TRAFFIC, "capture"]);
  await eventually("the capture to start", () => sniffer.log().includes("ready"), POLL.timeout);
  await action().finally(() => sniffer.stop());
  return JSON.parse(sniffer.log().trim().split("\n").at(-1) ?? "");
}

async function expectOnlyEncrypted(action: () => Promise<unknown> = () => Promise.resolve()): Promise<void> {
  const { clear, encrypted } = await capture(() => action().then(expectTraffic));
  expect(clear).toBe(0);
  expect(encrypted).toBeGreaterThan(50);
}

async function networkFindings(machine: Machine): Promise<readonly string[]> {
  const { stdout } = await machine.shell("tepui doctor --config /etc/tepui-agent/agent.json");
  return stdout.split("\n").filter((line) => /tepui-wg|clear text/.test(line));
}

beforeAll(async () => {
  cluster = await startSetupCluster({ mtu: 1500 });
  [one, two, three] = cluster.servers as [Machine, Machine, Machine];
  // Strict reverse path filtering is the default of RHEL.
  await two.run("sysctl -q net.ipv4.conf.all.rp_filter=1");
  await asAdmin("tepui namespace create shop");
  shop = await cluster.member("ada", "shop", "admin");
  await Promise.all([deploy("server", one, 9001), deploy("client", two, 9002)]);
  const [inServer, inClient] = await Promise.all([inContainer(one, 9001), inContainer(two, 9002)]);
  serverAddress = /inet ([\d.]+)/.exec(await one.run(`${inServer} ip -4 address show eth0`))?.[1] ?? "";
  one.start("server", [...inServer.split(" "), "python3", TRAFFIC, "serve"]);
  client = two.start("client", [...inClient.split(" "), "python3", TRAFFIC, "send", serverAddress]);
  await expectTraffic();
}, 2 * TIMEOUT_MS);

afterAll(() => cluster?.destroy());

test("a member cannot turn encryption on, and an agent without wg is named", {
  timeout: TIMEOUT_MS,
}, async () => {
  await expect(asShop("tepui network encryption on")).rejects.toThrow(
    /change_members|not allowed|forbidden/i,
  );
  await three.run("mount --bind /dev/null /usr/bin/wg");
  await expect.poll(() => asAdmin("tepui network encryption status"), POLL).toContain("wireguard-tools");
  await expect(encryption("on")).rejects.toThrow(/host-3 \(the program "wg" was not found/);
  await three.run("umount /usr/bin/wg");
});

test("turning it on waits for a blocked port, loses no packet, and ends the clear text", {
  timeout: TIMEOUT_MS,
}, async () => {
  expect(await capture(expectTraffic)).toMatchObject({
    clear: expect.toSatisfy((count) => count > 50),
    encrypted: 0,
  });
  const lost = await settledLosses();
  await one.run("iptables -I INPUT -p udp --dport 7453 -j DROP");
  const request = `curl -sSfL --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY https://${one.address}:5050/tepui/v1/network-encryption --json '{"action":"on"}'`;
  await eventually("the request to be accepted", () => asAdmin(request).then(() => true), POLL.timeout);
  await expect
    .poll(() => asAdmin("tepui network encryption status"), POLL)
    .toMatch(/stage: accepting[\s\S]*host-2 .* no WireGuard handshake with 10.0.0.1/);
  await one.run("iptables -D INPUT -p udp --dport 7453 -j DROP");
  expect(await encryption("on")).toMatchObject({ stage: "on" });
  await expectOnlyEncrypted();
  expect(await settledLosses()).toBe(lost);
  expect(await networkFindings(two)).toEqual([]);
});

test("the masters have no private key, and a new container has a smaller MTU", {
  timeout: TIMEOUT_MS,
}, async () => {
  const file = `${workDirectory(cluster, one)}/cluster-network/wireguard.key`;
  const publicKey = (await one.run(`wg pubkey < ${file}`)).trim();
  const holders = async (key: string) => (await one.shell(`grep -rlF '${key}' /var/lib/tepui/master`)).stdout;
  expect(await holders(publicKey)).not.toBe("");
  expect(await holders((await one.read(file)).trim())).toBe("");
  await deploy("late", three, 9003);
  const inLate = await inContainer(three, 9003);
  expect(await three.run(`${inLate} ip link show eth0`)).toContain("mtu 1390");
  await three.run(`${inLate} busybox ping -c 1 -W 30 -s 4000 ${serverAddress}`);
});

test("an agent accepts no clear text from a peer", { timeout: TIMEOUT_MS }, async () => {
  const gateway = serverAddress.replace(/\d+$/, "1");
  const ping = `busybox ping -c 1 -W 3 ${gateway}`;
  await cluster.stop(three, "agent");
  await three.run(ping);
  const [mac] = /02:54\S+/.exec(await three.run(`ip neighbor show ${gateway} dev tepui-vxlan`)) ?? [];
  await three.run(`bridge fdb replace ${mac} dev tepui-vxlan dst ${one.address} permanent`);
  expect((await three.shell(ping)).code).toBe(1);
  await cluster.start(three, "agent");
  await eventually("the repair", () => three.run(ping), POLL.timeout);
});

test("traffic continues without the agent, and stops without the devices", {
  timeout: TIMEOUT_MS,
}, async () => {
  await expectOnlyEncrypted(async () => {
    const lost = await settledLosses();
    await cluster.stop(two, "agent", "SIGKILL");
    expect(await settledLosses()).toBe(lost);
    // With a default route, a host would send the containers' packets to its gateway.
    await two.run(`ip route add default via ${one.address}`);
    for (const device of ["tepui-wg", "tepui-vxlan"]) {
      await two.run(`ip link delete ${device}`);
      const before = totals().lost;
      await expect.poll(() => totals().lost, POLL).toBeGreaterThan(before + 100);
      if (device === "tepui-wg")
        expect((await networkFindings(two)).join()).toContain("the device tepui-wg is missing");
    }
    await cluster.start(two, "agent");
  });
});

test.for([
  ["a killed wireguard-go", "kill -KILL $(pgrep --exact wireguard-go) || ip link delete tepui-wg"],
  ["a deleted link", "ip link delete tepui-wg"],
  ["a flushed firewall", "nft flush ruleset"],
])("the agent repairs %s", { timeout: TIMEOUT_MS }, ([, script = ""]) =>
  expectOnlyEncrypted(() => two.run(script)),
);

test("it stays on when all masters and an agent restart", { timeout: TIMEOUT_MS }, async () => {
  await expectOnlyEncrypted(async () => {
    const lost = await settledLosses();
    await Promise.all(cluster.servers.map((server) => cluster.stop(server, "master", "SIGKILL")));
    await cluster.stop(one, "agent");
    await Promise.all(cluster.servers.map((server) => cluster.start(server, "master")));
    await cluster.start(one, "agent");
    const ready = { pending: null };
    await expect
      .poll(() => encryption("status"), POLL)
      .toMatchObject({ stage: "on", agents: [ready, ready, ready] });
    expect(await settledLosses()).toBe(lost);
  });
});

test("rotation replaces every key", { timeout: TIMEOUT_MS }, async () => {
  const keysOf = ({ agents }: NetworkEncryption) => agents.map(({ publicKey }) => publicKey);
  const before = keysOf(await encryption("status"));
  await expectOnlyEncrypted(async () => {
    expect(new Set([...before, ...keysOf(await encryption("rotate"))]).size).toBe(6);
  });
});

test("an agent that has lost its work directory joins with a new key", { timeout: TIMEOUT_MS }, async () => {
  await asShop("tepui service rm shop/late");
  await cluster.stop(three, "agent");
  await three.run(`mv ${workDirectory(cluster, three)} /var/lib/tepui/lost`);
  await cluster.start(three, "agent");
  await deploy("again", three, 9004);
  const inAgain = await inContainer(three, 9004);
  await eventually(
    "a response",
    () => three.run(`${inAgain} busybox ping -c 1 -W 3 ${serverAddress}`),
    POLL.timeout,
  );
});

test("turning it off loses no packet, and removes the device", { timeout: TIMEOUT_MS }, async () => {
  const lost = await settledLosses();
  expect(await encryption("off")).toMatchObject({ stage: "off" });
  expect(await capture(expectTraffic)).toMatchObject({
    clear: expect.toSatisfy((count) => count > 50),
    encrypted: 0,
  });
  expect(await settledLosses()).toBe(lost);
  expect(await two.run("ip route show type blackhole; ip link show | grep tepui-wg || true")).toBe("");
});
