// Hosts in network namespaces that run the agent's network modules. The caller plays the leader and sends the frames.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { NetworkChange } from "../../src/contract/cluster-network.ts";
import type { NetworkInfo } from "../../src/contract/types.ts";
import type { EncryptionConfig } from "../../src/kernel/network/encryption-stages.ts";
import { eventually } from "../support/cluster.ts";
import { run } from "./commands.ts";
import { labName, removeLeftovers, removeOwn } from "./leftovers.ts";
import { createNetwork } from "./network.ts";
import type { HostRequests } from "./network-host.ts";
import type { PeerRequests } from "./network-peer.ts";

type Requests = Record<string, (argument: never) => Promise<unknown>>;

/** A child process that serves one request at a time. */
class Remote<Served extends Requests> {
  readonly #child: ChildProcess;
  readonly #started: Promise<unknown>;

  constructor(prefix: readonly string[], script: string, args: readonly string[] = []) {
    const path = fileURLToPath(new URL(script, import.meta.url));
    const [program = "", ...rest] = [...prefix, process.execPath, path, ...args];
    this.#child = spawn(program, rest, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    this.#started = once(this.#child, "message");
  }

  async call<Name extends keyof Served>(
    name: Name,
    argument: Parameters<Served[Name]>[0],
  ): Promise<Awaited<ReturnType<Served[Name]>>> {
    await this.#started;
    this.#child.send({ name, argument });
    const [{ result, error }] = await once(this.#child, "message");
    if (error !== undefined) throw new Error(error);
    return result;
  }

  async kill(): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

/** A network namespace: a host or a container. */
export interface Endpoint {
  readonly address: string;
  /** The command prefix that runs a program in it. */
  readonly inside: readonly string[];
  readonly peer: Remote<PeerRequests>;
}

export interface Host extends Endpoint {
  readonly subnet: string;
  readonly directory: string;
  /** The command prefix that enters the agent's mount namespace, if it has its own. */
  mounts?: readonly string[];
  agent: Remote<HostRequests>;
}

export function shell(
  { inside: [program = "", ...args] }: Pick<Endpoint, "inside">,
  script: string,
): Promise<string> {
  return run(program, [...args, "sh", "-ec", script]);
}

export function startAgent({ inside, directory, address }: Omit<Host, "agent">): Remote<HostRequests> {
  // `inside` may have put programs on the PATH.
  const extendPath = ["sh", "-c", 'PATH=$0:$PATH exec "$@"', isolateWireguard(`${directory}-wireguard`)];
  return new Remote([...inside, ...extendPath], "./network-host.ts", [directory, address]);
}

/** The hosts share /run, where wireguard-go names its socket after the device. @returns a directory for the PATH */
function isolateWireguard(dir: string): string {
  mkdirSync(join(dir, "run"), { recursive: true });
  for (const program of ["wg", "wireguard-go"]) {
    const script = `mount --no-mtab --bind ${dir}/run /run && PATH=\${PATH#*:} exec ${program} "$@"`;
    writeFileSync(join(dir, program), `#!/bin/sh\nexec unshare --mount sh -c '${script}' sh "$@"\n`, {
      mode: 0o755,
    });
  }
  return dir;
}

export class NetworkLab {
  readonly hosts: readonly Host[];
  readonly #peers: Remote<PeerRequests>[] = [];

  static async create(count: number): Promise<NetworkLab> {
    await removeLeftovers();
    const names = Array.from({ length: count }, (_, i) => `host-${i + 1}`);
    const network = await createNetwork(labName(), names);
    const hosts = names.map((name, i) => {
      const inside = network.inside(name);
      const host = {
        inside,
        address: network.address(name),
        subnet: `10.240.${i + 1}.0/24`,
        directory: join(tmpdir(), labName(), name),
        peer: new Remote<PeerRequests>(inside, "./network-peer.ts"),
      };
      return { ...host, agent: startAgent(host) };
    });
    return new NetworkLab(hosts);
  }

  private constructor(hosts: readonly Host[]) {
    this.hosts = hosts;
  }

  /** Sends what the leader sends after a registration. */
  async register(host: Host, peers = this.hosts, encryption?: EncryptionConfig): Promise<void> {
    const config = {
      range: "10.240.0.0/12",
      virtualRange: "198.18.0.0/15",
      subnet: host.subnet,
      domain: "mesos",
      ...(encryption && { encryption }),
    };
    await host.agent.call("receive", { kind: "network-config", config, takesWatches: true });
    const rows = peers.map(({ subnet, address }): NetworkChange => ({ kind: "peer", subnet, address }));
    await this.send(rows, [host]);
  }

  /** Registers the hosts with encryption on, and waits for their handshakes. */
  async registerEncrypted(hosts: readonly Host[]): Promise<void> {
    const reportOf = async ({ agent }: Host) => (await agent.call("status", null)).encryption;
    const rows: NetworkChange[] = [];
    for (const host of hosts) {
      await this.register(host, [host], { stage: "on", revision: 1, keyRevision: 0 });
      const { subnet, address } = host;
      rows.push({ kind: "peer", subnet, address, publicKey: (await reportOf(host))?.publicKey ?? "" });
    }
    await this.send(rows, hosts);
    for (const host of hosts)
      await eventually("a handshake", async () => (await reportOf(host))?.unreached.length === 0);
  }

  /** Resolves when the changes are in effect. */
  async send(changes: readonly NetworkChange[], hosts = this.hosts): Promise<void> {
    await Promise.all(hosts.map(({ agent }) => agent.call("receive", { kind: "network-changes", changes })));
  }

  /** Creates a container's network and a server on its port 80. Other agents do not know the container yet. */
  async launch(
    host: Host,
    id: string,
    infos: readonly NetworkInfo[] = [{ name: "cluster" }],
  ): Promise<Endpoint> {
    const { namespace, networks } = await host.agent.call("join", { id, infos });
    const inside = [...(host.mounts ?? []), "nsenter", `--net=${namespace}`];
    const peer = new Remote<PeerRequests>(inside, "./network-peer.ts");
    this.#peers.push(peer);
    await peer.call("listen", { name: id, port: 80 });
    return { address: networks[0]?.ip_addresses?.[0]?.ip_address ?? "", inside, peer };
  }

  async destroy(): Promise<void> {
    const processes = [...this.#peers, ...this.hosts.flatMap(({ agent, peer }) => [agent, peer])];
    await Promise.all(processes.map((each) => each.kill()));
    await removeOwn();
  }
}

export function memberRow({ address }: Endpoint, networks = ["cluster"]): NetworkChange {
  const value = { networks: networks.map((name) => ({ name, aliases: [] })), isReady: true };
  return { kind: "member", address, value };
}

export function serviceRow(address: string, backends: readonly string[]): NetworkChange {
  return { kind: "virtual-address", name: `${address}.svc`, value: { address, backends, ports: [] } };
}
