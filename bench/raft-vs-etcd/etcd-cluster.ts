// Starts three local etcd members from Debian's package. Their data directories are on the same disk as Tepui's, and
// fsync is on, as by default.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { assertDefined } from "../../src/kernel/assert.ts";
import { freePort } from "../pipeline/cluster.ts";
import type { Cleanup } from "./cleanup.ts";
import type { Address } from "./grpc-puts.ts";

const MEMBERS = 3;
const PORT_STEP = 10;
const PEER_PORT_OFFSET = 1;
/** The default quota of 2 GB would end a long run, because nothing is compacted. */
const QUOTA_BYTES = 8 * 1024 ** 3;
const POLL_MS = 100;
const TIMEOUT_MS = 20_000;

export interface Leader<Follower> {
  readonly pid: number;
  readonly followers: readonly Follower[];
  /** Kills the process if it still exists, and starts it again. */
  restart(): Promise<void>;
}

export interface EtcdCluster {
  /** The leader's gRPC address. */
  readonly leader: Address;
  readonly pids: readonly number[];
  /** Waits until all members have the same leader and log. */
  waitForLeader(): Promise<Leader<Address>>;
  /** Stops the members and deletes their data. */
  remove(): Promise<void>;
}

interface Member {
  readonly name: string;
  readonly client: Address;
  readonly peerUrl: string;
}

interface EndpointStatus {
  readonly Endpoint: string;
  readonly Status: {
    readonly leader: number;
    readonly raftIndex: number;
    readonly header: { readonly member_id: number };
  };
}

export async function startEtcd(cleanup: Cleanup, flags: readonly string[] = []): Promise<EtcdCluster> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-bench-etcd-"));
  const base = await freePort();
  const members = Array.from({ length: MEMBERS }, (_, i) => memberAt(i, base));
  const children = members.map((member) => start(member, members, directory, flags));
  let isRemoved = false;
  const remove = cleanup.add(async () => {
    isRemoved = true;
    await Promise.all(children.map(kill));
    await rm(directory, { recursive: true, force: true });
  });
  const leader = await findLeader(members);
  return {
    leader,
    pids: children.map(({ pid }) => pid ?? 0),
    async waitForLeader() {
      const current = await findLeader(members);
      const index = members.findIndex(({ client }) => client === current);
      const member = assertDefined(members[index], "the leader");
      const child = assertDefined(children[index], "the leader's process");
      return {
        pid: assertDefined(child.pid, "the leader is running"),
        followers: members.flatMap(({ client }) => (client === current ? [] : [client])),
        async restart() {
          await kill(child);
          if (!isRemoved) children[index] = start(member, members, directory, flags);
        },
      };
    },
    remove,
  };
}

function memberAt(i: number, base: number): Member {
  const port = base + i * PORT_STEP;
  return {
    name: `e${i + 1}`,
    client: { host: "127.0.0.1", port },
    peerUrl: `http://127.0.0.1:${port + PEER_PORT_OFFSET}`,
  };
}

function start(
  { name, client, peerUrl }: Member,
  members: readonly Member[],
  directory: string,
  flags: readonly string[],
): ChildProcess {
  const clientUrl = `http://${client.host}:${client.port}`;
  const args = [
    ...["--name", name, "--data-dir", join(directory, name)],
    ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
    ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
    ...["--initial-cluster", members.map((each) => `${each.name}=${each.peerUrl}`).join(",")],
    ...["--initial-cluster-token", "bench", "--quota-backend-bytes", String(QUOTA_BYTES)],
    ...flags,
  ];
  const child = spawn("etcd", args, { stdio: ["ignore", "pipe", "pipe"] });
  const file = createWriteStream(join(directory, `${name}.log`));
  child.stdout?.pipe(file, { end: false });
  child.stderr?.pipe(file, { end: false });
  return child;
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, "exit");
  child.kill("SIGKILL");
  await ended;
}

async function findLeader(members: readonly Member[]): Promise<Address> {
  const all = members.map(({ client }) => client);
  const deadline = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadline) {
    const text = await etcdctl(all, ["endpoint", "status", "-w", "json"]).catch(() => "[]");
    const statuses = JSON.parse(text) as readonly EndpointStatus[];
    const leads = statuses.find(({ Status: { leader, header } }) => leader === header.member_id);
    const leader = all.find((each) => leads?.Endpoint.endsWith(`:${each.port}`));
    const views = new Set(statuses.map(({ Status }) => `${Status.leader} ${Status.raftIndex}`));
    if (statuses.length === MEMBERS && views.size === 1 && leader !== undefined) return leader;
    await sleep(POLL_MS);
  }
  throw new Error(`etcd has no leader after ${TIMEOUT_MS} ms`);
}

async function etcdctl(endpoints: readonly Address[], args: readonly string[]): Promise<string> {
  const list = endpoints.map(({ host, port }) => `${host}:${port}`).join(",");
  const env = { ...process.env, ETCDCTL_API: "3" };
  const { stdout } = await promisify(execFile)("etcdctl", ["--endpoints", list, ...args], { env });
  return stdout;
}

/** The name with the installed minor version, such as "etcd 3.4". */
export async function etcdName(): Promise<string> {
  const { stdout } = await promisify(execFile)("etcd", ["--version"]);
  return `etcd ${/etcd Version: (\d+\.\d+)/.exec(stdout)?.[1] ?? ""}`.trim();
}
