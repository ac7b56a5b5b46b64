// The cluster network with the nft of three other Debian releases, one on each host: the oldest supported version, and two
// newer ones.
// Guards: nothing.
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { NFT_VERSION_MIN } from "../../../src/agents/cluster-network/limits.ts";
import {
  type Endpoint,
  type Host,
  memberRow,
  NetworkLab,
  serviceRow,
  shell,
  startAgent,
} from "../../netns/cluster-network.ts";
import { unpackDebianPackages } from "../../support/debian-packages.ts";

const NFT = ["nftables", "libnftables1", "libnftnl11"];
const NEWER = [...NFT, "libc6", "libxtables12", "libmnl0", "libjansson4", "libgmp10", "libedit2"];
const SUITES = { bullseye: NFT, trixie: NEWER, forky: NEWER };
const MACHINE = process.arch === "arm64" ? "aarch64" : "x86_64";
const LOADER = process.arch === "arm64" ? "ld-linux-aarch64.so.1" : "ld-linux-x86-64.so.2";

let root: string;
let lab: NetworkLab;
const hosts = new Map<string, Host & { readonly container: Endpoint }>();

/** @returns the command prefix that puts this script first on the PATH, as `nft` */
async function withNft(name: string, script: string): Promise<readonly string[]> {
  const dir = join(root, name, "wrapper");
  await mkdir(dir, { recursive: true });
  await writeFile(join(dir, "nft"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return ["env", `PATH=${dir}:${process.env.PATH}`];
}

async function unpackNft(suite: string, packages: readonly string[]): Promise<readonly string[]> {
  await unpackDebianPackages(packages, join(root, suite), suite);
  const libraries = join(root, suite, "usr/lib", `${MACHINE}-linux-gnu`);
  const loader = existsSync(join(libraries, LOADER))
    ? `${libraries}/${LOADER} --library-path ${libraries}`
    : `env LD_LIBRARY_PATH=${libraries}`;
  return await withNft(suite, `exec ${loader} ${join(root, suite, "usr/sbin/nft")} "$@"`);
}

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "tepui-nft-"));
  lab = await NetworkLab.create(3);
  const started = Object.entries(SUITES).map(async ([suite, packages], i) => {
    const host = lab.hosts[i] as Host;
    const inside = [...host.inside, ...(await unpackNft(suite, packages))];
    await host.agent.kill();
    host.agent = startAgent({ ...host, inside });
    await lab.register(host);
    hosts.set(suite, { ...host, inside, container: await lab.launch(host, suite) });
  });
  await Promise.all(started);
  const containers = [...hosts.values()].map(({ container }) => container);
  const ports = (["tcp", "udp"] as const).map((protocol) => ({
    protocol,
    port: 53,
    backends: containers.map(({ address }) => ({ address, port: 80 })),
  }));
  await lab.send([
    ...containers.map((each) => memberRow(each)),
    serviceRow(
      "198.18.0.1",
      containers.map(({ address }) => address),
    ),
    { kind: "virtual-address", name: "ports", value: { address: "198.18.0.2", backends: [], ports } },
  ]);
});

afterAll(async () => {
  await lab.destroy();
  await rm(root, { recursive: true, force: true });
});

it.each(Object.keys(SUITES))("works with the nft of %s, and loads its own listing", async (suite) => {
  const host = hosts.get(suite);
  if (host === undefined) throw new Error(`no host has ${suite}`);
  const saved = join(root, `${suite}.nft`);
  await shell(host, `nft list table ip tepui > ${saved}; nft delete table ip tepui; nft --file ${saved}`);
  await shell(host, "nft add element ip tepui cluster { 10.240.9.9 }");
  await expect
    .poll(() => shell(host, "nft list set ip tepui cluster"), { timeout: 20_000 })
    .not.toContain("10.240.9.9");
  const { peer } = host.container;
  await peer.call("reach", { host: "198.18.0.1", port: 80, timeoutMs: 500 });
  for (const target of [
    { host: "198.18.0.1", port: 80 },
    { host: "198.18.0.2", port: 53 },
  ]) {
    const responses: string[] = [];
    for (let i = 0; i < 60; i++) responses.push(await peer.call("tcp", { ...target, timeoutMs: 10_000 }));
    expect(new Set(responses.map((each) => each.split(" ")[0]))).toEqual(new Set(Object.keys(SUITES)));
  }
  expect(await peer.call("udp", { host: "198.18.0.2", port: 53, timeoutMs: 10_000 })).toMatch(/ 10\.240\./);
  expect(await host.agent.call("status", null)).toMatchObject({ problem: null, warnings: [] });
});

it("translates static addresses with every version", async () => {
  const members: Endpoint[] = [];
  for (const [i, host] of [...hosts.values()].entries()) {
    const address = `172.20.0.${i + 2}/24`;
    const labels = { labels: [{ key: "tepui.address", value: address }] };
    const member = await lab.launch(host, `static-${i}`, [{ name: "lan", labels }]);
    const value = { networks: [{ name: "lan", aliases: [], address }], isReady: true };
    await lab.send([{ kind: "member", address: member.address, value }]);
    members.push(member);
  }
  for (const [i, { peer }] of members.entries()) {
    const next = (i + 1) % members.length;
    const response = await peer.call("tcp", { host: `172.20.0.${next + 2}`, port: 80, timeoutMs: 20_000 });
    expect(response).toBe(`static-${next} 172.20.0.${i + 2}`);
  }
});

it("refuses an older version by name", async () => {
  const host = lab.hosts[0] as Host;
  const old = await withNft("old", "echo 'nftables v0.9.3 (Topsy)'");
  await host.agent.kill();
  host.agent = startAgent({ ...host, inside: [...host.inside, ...old] });
  expect((await host.agent.call("status", null)).problem).toBe(
    `nftables 0.9.3 is not supported; install version ${NFT_VERSION_MIN} or newer`,
  );
});
