// The peer: an etcd member with TLS and Tepui's timers on each server, and etcd's own clients on the workstation.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { createCa } from "../../src/http/ca.ts";
import type { Environment, Machine } from "../../test/machines/machine.ts";
import type { Site } from "../../test/machines/site.ts";
import { cached } from "../../test/support/cache.ts";
import { eventually } from "../../test/support/cluster.ts";
import { ensurePrograms } from "../../test/support/programs.ts";
import { ETCD, installEtcdCertificate, startEtcd } from "../kubernetes/etcd-side.ts";
import { EQUAL_TIMERS } from "../raft-vs-etcd/failover.ts";
import { type Client, untilSuccess } from "./probes.ts";

const CLIENT_MODULE = "go.etcd.io/etcd/client/v3@v3.5.21";
/** By default, etcdctl waits 5 s for a member that has forwarded its read to the silent leader. */
const READ = "etcdctl --command-timeout=300ms get key 2>/dev/null";
const READY_TIMEOUT_MS = 60_000;

export async function etcdClient({ servers, workstation }: Site): Promise<Client> {
  await ensurePrograms(["etcd", "etcdctl"]);
  const program = await buildClient();
  const ca = await createCa("etcd", Date.now());
  for (const server of servers) await startEtcd(server, servers, ca, EQUAL_TIMERS);
  await installEtcdCertificate(workstation, ca);
  const env = {
    ETCDCTL_ENDPOINTS: servers.map(({ address }) => `https://${address}:2379`).join(","),
    ETCDCTL_CACERT: `${ETCD}/ca.crt`,
    ETCDCTL_CERT: `${ETCD}/member.crt`,
    ETCDCTL_KEY: `${ETCD}/member.key`,
  };
  const run = (script: string) => workstation.run(script, { env });
  return {
    async prepare(leader) {
      await eventually("etcd's leader to move", () => moveLeader(run, leader), READY_TIMEOUT_MS);
      const read = () => untilSuccess(() => run(READ));
      return { ...(await startClient(workstation, program, env)), "etcd-read": read };
    },
  };
}

/** @returns true if the machine's member already leads, and all members agree */
async function moveLeader(run: (script: string) => Promise<string>, { address }: Machine): Promise<boolean> {
  // Each line has the endpoint, the member's id, its version, its size, and whether it leads.
  const lines = (await run("etcdctl endpoint status")).trim().split("\n");
  const members = lines.map((line) => line.split(", "));
  const [, id, , , leads] = members.find(([endpoint]) => endpoint?.includes(`${address}:`)) ?? [];
  const leaders = members.filter((fields) => fields[4] === "true");
  if (leads === "true") return leaders.length === 1;
  await run(`ETCDCTL_ENDPOINTS=${leaders[0]?.[0]} etcdctl move-leader ${id}`);
  return false;
}

async function startClient(workstation: Machine, program: string, env: Environment) {
  const [command = "", ...args] = [...workstation.inside({ env }), program];
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout });
  const printed = (word: string) =>
    new Promise<void>((resolve) => lines.on("line", (line) => line === word && resolve()));
  const [ready, written, delivered] = ["ready", "write", "watch"].map(printed);
  void Promise.all([written, delivered]).then(() => child.stdin.end());
  await Promise.race([ready, once(child, "exit")]);
  if (child.exitCode !== null) throw new Error(`etcd's client exited with code ${child.exitCode}`);
  return {
    "etcd-write": async () => {
      child.stdin.write("\n");
      await written;
    },
    "etcd-watch": async () => await delivered,
  };
}

async function buildClient(): Promise<string> {
  const source = await readFile(join(import.meta.dirname, "etcd-client.go"), "utf8");
  const directory = await cached("etcd-client", [CLIENT_MODULE, source], async (cwd) => {
    const env = { ...process.env, CGO_ENABLED: "0" };
    const go = (...args: string[]) => promisify(execFile)("go", args, { cwd, env });
    await writeFile(join(cwd, "main.go"), source);
    await go("mod", "init", "client");
    await go("get", CLIENT_MODULE);
    await go("build", "-mod=mod");
  });
  return join(directory, "client");
}
