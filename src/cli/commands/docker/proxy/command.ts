// `tepui docker proxy`: starts the proxy of a context, and shows what it uploads.
import type { Command } from "commander";
import { type Setting, withSettings } from "../../../flags/settings.ts";
import { print } from "../../../output/terminal.ts";
import { untilStopped } from "../../../stop-signal.ts";
import { CONTEXT_NAME, proxiedContext } from "../context-name.ts";
import { askProxy, ensureProxy, prepareDirectory, proxyPaths, stopProxy } from "./control.ts";

interface ProxyFlags {
  readonly name?: string;
  readonly foreground?: boolean;
  readonly stop?: boolean;
}

const settings: readonly Setting[] = [
  CONTEXT_NAME,
  {
    flags: "--foreground",
    description: "run the proxy in this process, as for a systemd user unit",
    variable: "TEPUI_DOCKER_FOREGROUND",
  },
  { flags: "--stop", description: "stop the proxy", variable: "TEPUI_DOCKER_STOP" },
];

export function addProxyCommand(parent: Command): void {
  const command = parent
    .command("proxy")
    .description("start a context's local proxy unless it is running, and list the paths that it uploads");
  withSettings(command, settings).action(async (flags: ProxyFlags) => {
    if (flags.stop === true && flags.foreground === true)
      command.error("error: --stop cannot be used with --foreground");
    const { config, name } = await proxiedContext(flags.name);
    if (flags.foreground === true) return await runInForeground(config, name);
    if (flags.stop !== true) return await startAndShow(config, name);
    await stopProxy(proxyPaths(config, name));
    print(`Stopped the proxy of ${name}.`);
  });
}

async function startAndShow(config: string, name: string): Promise<void> {
  const { pid, server, paths } = await ensureProxy(config, name);
  const lines = paths.map(
    ({ source, volume, problem }) =>
      `${source}: ${volume === undefined ? "stored encrypted" : `volume ${volume}`}${problem === undefined ? "" : `. ${problem}`}`,
  );
  print([`The proxy of ${name} is process ${pid}, and connects to ${server}.`, ...new Set(lines.toSorted())]);
}

async function runInForeground(config: string, name: string): Promise<void> {
  const paths = proxyPaths(config, name);
  const running = await askProxy(paths);
  if (running !== undefined)
    throw new Error(`the proxy of ${name} is running already, as process ${running.pid}`);
  await prepareDirectory(paths);
  const proxy = await (await import("./server.ts")).startProxy(paths);
  await Promise.race([proxy.closed, untilStopped().then(proxy.close)]);
  // Hijacked connections and uploads in progress would keep the process alive.
  process.exit(0);
}
