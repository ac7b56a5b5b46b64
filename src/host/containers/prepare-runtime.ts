// Chooses and prepares the container runtime for `tepui up`. If containerd is installed, it uses the running daemon or
// starts one, and builds a small image. Otherwise tasks run as plain processes.
import { existsSync } from "node:fs";
import { access, constants, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerdDaemon } from "../../agents/runtimes/containerd/daemon.ts";
import { DEFAULT_CONTAINERD_ADDRESS } from "../../agents/runtimes/containerd/default-paths.ts";
import { findInstalled } from "../../agents/runtimes/programs.ts";
import { silentLogger } from "../../kernel/ports.ts";
import { nodeClock } from "../node/clock.ts";
import { buildBusyboxArchive } from "./busybox-image.ts";

export interface PreparedRuntime {
  readonly agentFlags: readonly string[];
  /** The OCI archive for example tasks; null for plain processes. */
  readonly image: string | null;
  readonly description: string;
  /** Stops the containerd daemon, if one was started. */
  close(): Promise<void>;
}

/** The required programs and their Debian packages. */
const CONTAINERD_PACKAGES: Readonly<Record<string, string>> = {
  containerd: "containerd",
  runc: "runc",
  busybox: "busybox-static",
};

/** Only the Docker API makes layers, and its cluster has one agent. */
const LAYER_RECORDS = "a1/runtime/containerd/layers";

const processes: PreparedRuntime = {
  // Frameworks request the user root by default, and only root can switch to it.
  agentFlags: ["--runtime", "process", ...(process.getuid?.() === 0 ? [] : ["--no-switch-user"])],
  image: null,
  description: "plain processes",
  close: () => Promise.resolve(),
};

/** @throws Error with installation instructions if containerd is requested but missing */
export async function chooseRuntime(
  requested: "auto" | "containerd" | "process",
  dataDirectory: string,
): Promise<PreparedRuntime> {
  if (requested === "process") return processes;
  const missing = await missingPrograms();
  if (requested === "auto" && (missing.length > 0 || process.getuid?.() !== 0)) return processes;
  if (missing.length > 0) {
    const install = `apt-get install --no-remove ${missing.map((name) => CONTAINERD_PACKAGES[name]).join(" ")}`;
    throw new Error(
      `--runtime containerd needs ${missing.join(", ")}: run "${install}", or use --runtime process`,
    );
  }
  return prepareContainerd(dataDirectory);
}

async function prepareContainerd(dataDirectory: string): Promise<PreparedRuntime> {
  const image = join(dataDirectory, "busybox.tar");
  await buildBusyboxArchive(image);
  const daemon = await startContainerdIfNeeded(dataDirectory);
  const address = daemon?.address ?? DEFAULT_CONTAINERD_ADDRESS;
  return {
    agentFlags: ["--runtime", "containerd", "--containerd-address", address],
    image,
    description: `containers (containerd at ${address})`,
    close: async () => daemon?.stop(),
  };
}

async function startContainerdIfNeeded(dataDirectory: string): Promise<ContainerdDaemon | null> {
  const running = await access(DEFAULT_CONTAINERD_ADDRESS, constants.W_OK).then(
    () => true,
    () => false,
  );
  const directory = join(dataDirectory, "containerd");
  // The containers' layers are in the containerd that an earlier run used.
  if (!existsSync(directory)) {
    if (running) return null;
    if ((await readdir(join(dataDirectory, LAYER_RECORDS)).catch(() => [])).length > 0)
      throw new Error(
        `the containers of ${dataDirectory} are in the containerd at ${DEFAULT_CONTAINERD_ADDRESS}: start it with "systemctl start containerd"`,
      );
  }
  const { startContainerd } = await import("../../agents/runtimes/containerd/daemon.ts");
  return startContainerd({
    directory,
    logger: silentLogger,
    clock: nodeClock,
  });
}

async function missingPrograms(): Promise<readonly string[]> {
  const names = Object.keys(CONTAINERD_PACKAGES);
  const found = await Promise.all(names.map(findInstalled));
  return names.filter((_, at) => found[at] === undefined);
}
