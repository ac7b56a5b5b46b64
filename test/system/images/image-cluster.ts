// A local cluster in which every agent has its own containerd, so that images really travel between them.
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { nodeClock } from "../../../src/host/node/clock.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { eventually, getJson, startTestCluster, type TestClusterOptions } from "../../support/cluster.ts";
import { startTepui } from "../../support/tepui.ts";

export type ImageCluster = Awaited<ReturnType<typeof startImageCluster>>;
export type ImageAgent = ImageCluster["agents"][number];

/** @param registry `host:port` that stands in for Docker Hub, so that no request leaves this machine */
export async function startImageCluster(
  directory: string,
  registry: string,
  options: TestClusterOptions & { readonly architectures?: readonly string[] },
) {
  const hosts = join(directory, "hosts");
  await mkdir(join(hosts, "docker.io"), { recursive: true });
  await writeFile(join(hosts, "docker.io", "hosts.toml"), `server = "http://${registry}"\n`);
  await writeFile(join(directory, "docker.json"), "{}");
  const cluster = await startTestCluster({
    ...options,
    masters: 1,
    agents: 0,
    dataDirectory: join(directory, "data"),
  });
  const flags = [
    ...[
      "--master",
      cluster.apis.join(),
      "--listen",
      "127.0.0.1",
      "--ip",
      "127.0.0.1",
      "--runtime",
      "containerd",
    ],
    ...[
      "--registry-hosts",
      hosts,
      "--docker-config",
      join(directory, "docker.json"),
      ...(options.agentFlags ?? []),
    ],
  ];
  const agents = await Promise.all(
    Array.from({ length: options.agents ?? 2 }, (_, i) =>
      startAgent(
        cluster.dataDirectory,
        `a${i + 1}`,
        cluster.port + 1 + 10 * i,
        flags,
        options.architectures?.[i],
      ),
    ),
  );
  const ids = await eventually("the agents to register", async () => {
    const { slaves } = (await getJson(`http://${cluster.apis[0]}/slaves`)) as {
      slaves: Record<string, string>[];
    };
    return slaves.length === agents.length && new Map(slaves.map(({ hostname, id }) => [hostname, id]));
  });
  return {
    cluster,
    agents: agents.map((agent) => ({ ...agent, id: ids.get(agent.name) ?? "" })),
    async destroy() {
      await Promise.all(agents.map((agent) => agent.destroy()));
      await cluster.destroy();
    },
  };
}

/** @param architecture what Node reports to the agent instead of the real one */
async function startAgent(
  dataDirectory: string,
  name: string,
  port: number,
  flags: readonly string[],
  architecture?: string,
) {
  const directory = join(dataDirectory, `containerd-${name}`);
  const containerd = await startContainerd({ directory, logger: silentLogger, clock: nodeClock });
  const workDirectory = join(dataDirectory, name);
  const emulators = join(dataDirectory, `emulators-${name}`);
  const env = {
    NODE_OPTIONS: `--import=${new URL("./other-cpu.ts", import.meta.url)}`,
    TEST_EMULATORS: emulators,
  };
  const options = architecture === undefined ? {} : { env: { ...env, TEST_ARCHITECTURE: architecture } };
  const start = () =>
    startTepui(
      [
        ...["agent", ...flags, "--hostname", name, "--port", `${port}`, "--work-dir", workDirectory],
        ...["--containerd-address", containerd.address, "--resources", "cpus:4;mem:1024"],
      ],
      options,
    );
  let process = start();
  const stop = async (signal: NodeJS.Signals) => {
    process.child.kill(signal);
    await process.ended;
  };
  const blobs = join(directory, "root/io.containerd.content.v1.content/blobs/sha256");
  return {
    name,
    emulators,
    workDirectory,
    stop,
    address: `127.0.0.1:${port}`,
    blobPath: (digest: string) => join(blobs, digest.replace("sha256:", "")),
    blobs: async () => (await readdir(blobs).catch(() => [])).map((hex) => `sha256:${hex}`),
    restart() {
      process = start();
    },
    async destroy() {
      await stop("SIGUSR1");
      await containerd.stop();
    },
  };
}
