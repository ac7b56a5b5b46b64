// Runs Debian's tinyproxy with basic authentication and its own /etc/hosts, so that only the proxy resolves the names.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { eventually, TEPUI_COMMAND } from "./cluster.ts";
import { ensurePrograms } from "./programs.ts";

export const PROXY_PASSWORD = "pr0xy-pass";

/** Commands that run the bundle on the Node that runs npm, and on the one that runs the tests. */
export const NODES = [...new Set([process.env.npm_node_execpath ?? process.execPath, process.execPath])].map(
  (node) => ({
    version: execFileSync(node, ["--version"], { encoding: "utf8" }).trim(),
    command: TEPUI_COMMAND.map((word) => (word.startsWith("TEPUI_NODE=") ? `TEPUI_NODE=${node}` : word)),
  }),
);

export interface TestProxy {
  /** Includes the credentials. */
  readonly url: string;
  /** The method and target of each request so far. */
  requests(): Promise<readonly string[]>;
  stop(): Promise<void>;
}

interface ProxyOptions {
  /** The content of the proxy's /etc/hosts. */
  readonly hosts: string;
  readonly address?: string;
  /** Command prefix, for example to enter a network namespace. */
  readonly inside?: readonly string[];
}

export async function startProxy(dir: string, options: ProxyOptions): Promise<TestProxy> {
  await ensurePrograms(["tinyproxy"]);
  const { address = "127.0.0.1", inside = [] } = options;
  const port = await freePort();
  const settings = [
    `Listen ${address}`,
    `Port ${port}`,
    `BasicAuth tester ${PROXY_PASSWORD}`,
    'LogFile "proxy.log"',
    "LogLevel Info",
  ];
  await writeFile(join(dir, "proxy.conf"), `${settings.join("\n")}\n`);
  await writeFile(join(dir, "proxy.hosts"), `${options.hosts}\n`);
  const script = "mount --bind proxy.hosts /etc/hosts && exec tinyproxy -d -c proxy.conf";
  const [program = "", ...args] = [
    ...inside,
    "unshare",
    "--mount",
    "--propagation",
    "private",
    "sh",
    "-c",
    script,
  ];
  const child = spawn(program, args, { cwd: dir, stdio: ["ignore", "ignore", "inherit"] });
  const exited = once(child, "exit");
  const log = () => readFile(join(dir, "proxy.log"), "utf8");
  await eventually("tinyproxy", async () => (await log()).includes("Accepting connections") || undefined);
  return {
    url: `http://tester:${PROXY_PASSWORD}@${address}:${port}`,
    requests: async () => (await log()).match(/(?<=Request \(file descriptor \d+\): )\S+ \S+/g) ?? [],
    async stop() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** A command prefix that sets the variables and removes the machine's own proxy settings. */
export function envPrefix(variables: Readonly<Record<string, string>>): readonly string[] {
  const cleared = { http_proxy: "", https_proxy: "", no_proxy: "", NO_PROXY: "" };
  return ["env", ...Object.entries({ ...cleared, ...variables }).map((pair) => pair.join("="))];
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
