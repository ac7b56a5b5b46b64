// The resources of a started containerd runtime: the connection, snapshotter, image store and cgroup layout.
import { access, readFile } from "node:fs/promises";
import { join } from "node:path";
import { status } from "@grpc/grpc-js";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { prepareParent } from "../cgroups/cgroups.ts";
import type { Hierarchy } from "../cgroups/mounts.ts";
import { podCgroup } from "../cgroups/pods.ts";
import { agentKeyOf, cgroupParent, memoryHierarchy } from "./cgroup-paths.ts";
import {
  type Connection,
  connect,
  ignoreAlreadyExists,
  isNotFound,
  isStatus,
  unavailable,
} from "./client/connection.ts";
import { createNamespace, getVersion, statSnapshot } from "./client/methods.ts";
import { createImageStore, type ImageStore } from "./images/image-store.ts";
import type { RegistrySettings } from "./images/registry/repository.ts";
import { writeOutputScript } from "./output-script.ts";
import { openRecordStore, type RecordStore } from "./records.ts";
import { type Isolation, seccompFilterFor } from "./spec/isolation.ts";

export interface SessionOptions {
  /** Absolute path of containerd's socket. */
  readonly address: string;
  readonly namespace: string;
  /** If undefined: overlayfs if it works, otherwise native. */
  readonly snapshotter: string | undefined;
  readonly registries: RegistrySettings;
  readonly directory: string;
  readonly isolation: Isolation;
  readonly logger: Logger;
}

export interface Session {
  readonly connection: Connection;
  readonly records: RecordStore;
  /** Path of the script that copies container output. */
  readonly outputScript: string;
  readonly images: ImageStore;
  readonly snapshotter: string;
  /** Absolute path of the runtime's state directory. */
  readonly directory: string;
  readonly isolation: Isolation;
  /** Distinguishes this agent's containers from others in the namespace. */
  readonly agentKey: string;
  readonly cgroups: CgroupLayout;
  /** Maps a container to the pod whose cgroup contains it. */
  readonly podByContainer: Map<string, ContainerId>;
  /** Shared IPC resources by pod ID. */
  readonly ipcs: Map<string, Promise<PodIpc>>;
  /** The agent's oom_score_adj. */
  readonly oomScoreAdj: number;
}

/** The IPC resources that a pod's containers share. */
export interface PodIpc {
  /** Path of the IPC namespace. */
  readonly namespace: string;
  /** The directory mounted at /dev/shm. */
  readonly memory: string;
}

export interface CgroupLayout {
  readonly memory: Hierarchy | undefined;
  /** Relative to the hierarchy root, without a leading slash. */
  readonly parent: string;
  readonly limitSwap: boolean;
}

/** Rejects with a RuntimeFailure "unavailable" or a ServiceError, after closing the connection. */
export async function openSession(options: SessionOptions): Promise<Session> {
  const { address, namespace } = options;
  // Report an invalid seccomp setting at startup instead of at the first launch.
  await seccompFilterFor(options.isolation, {});
  await access(address).catch((error: Error) => {
    throw unavailable(address, error.message, error);
  });
  const connection = connect(address, namespace);
  try {
    await connection.ready();
    const { version } = await connection.call(getVersion, {});
    await ignoreAlreadyExists(connection.call(createNamespace, { namespace: { name: namespace } }));
    const snapshotter = options.snapshotter ?? (await chooseSnapshotter(connection));
    const agentKey = agentKeyOf(options.directory);
    const records = await openRecordStore(options.directory);
    const outputScript = await writeOutputScript(options.directory);
    const images = createImageStore(connection, snapshotter, options.registries);
    const cgroups = await findCgroupLayout(cgroupParent(options.directory), options.logger);
    options.logger.info("runtime.containerd-connected", { address, version, snapshotter });
    const oomScoreAdj = Number.parseInt(await readFile("/proc/self/oom_score_adj", "latin1"), 10);
    const { directory, isolation } = options;
    const found = { agentKey, cgroups, oomScoreAdj, podByContainer: new Map(), ipcs: new Map() };
    return { connection, records, outputScript, images, snapshotter, directory, isolation, ...found };
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** A container's cgroup path, relative to the hierarchy root. */
export function cgroupPathOf({ cgroups, podByContainer: groups }: Session, id: string): string {
  const pod = groups.get(id);
  return `${pod === undefined ? cgroups.parent : podCgroup(pod)}/${id}`;
}

/** containerd loads the overlayfs snapshotter only if the kernel and the backing file system support it. */
async function chooseSnapshotter(connection: Connection): Promise<string> {
  try {
    await connection.call(statSnapshot, { snapshotter: "overlayfs", key: "tepui-probe" });
    return "overlayfs";
  } catch (error) {
    if (isNotFound(error)) return "overlayfs";
    if (isStatus(error, status.INVALID_ARGUMENT)) return "native";
    throw error;
  }
}

async function findCgroupLayout(parent: string, logger: Logger): Promise<CgroupLayout> {
  const memory = await memoryHierarchy();
  if (memory === undefined) return { memory, parent, limitSwap: false };
  try {
    await prepareParent(memory, parent);
  } catch (error) {
    logger.warn("runtime.cgroups-not-permitted", { mount: memory.mount, reason: (error as Error).message });
  }
  const swapFile = memory.version === 1 ? "memory.memsw.limit_in_bytes" : "memory.swap.max";
  const limitSwap = await access(join(memory.mount, parent, swapFile)).then(
    () => true,
    () => false,
  );
  return { memory, parent, limitSwap };
}
