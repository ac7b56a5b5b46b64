// The resources of a started containerd runtime: the connection, snapshotter, image store and cgroup layout.

import { existsSync } from "node:fs";
import { access } from "node:fs/promises";
import { join, relative } from "node:path";
import { status } from "@grpc/grpc-js";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { ImagePeers } from "../../images/local-images.ts";
import { Quotas } from "../../volumes/quotas.ts";
import { AgentCgroups, agentKeyOf } from "../cgroups/agent-cgroups.ts";
import { containerCgroup, fallbackParent } from "./cgroup-paths.ts";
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
import { DockerSockets } from "./volumes/docker-sockets.ts";

export interface SessionOptions {
  /** Absolute path of containerd's socket. */
  readonly address: string;
  readonly namespace: string;
  /** If undefined: overlayfs if it works, otherwise native. */
  readonly snapshotter: string | undefined;
  readonly registries: RegistrySettings;
  readonly peers?: ImagePeers | undefined;
  readonly directory: string;
  readonly isolation: Isolation;
  /** The agent's cgroups, if it has several runtimes. */
  readonly cgroups?: AgentCgroups | undefined;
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
  readonly cgroups: AgentCgroups;
  readonly quotas: Quotas;
  readonly sockets: DockerSockets;
  /** Whether the kernel supports swap limits for cgroups. */
  readonly limitSwap: boolean;
  /** Maps a container to the pod whose cgroup contains it. */
  readonly podByContainer: Map<string, ContainerId>;
  /** Shared IPC resources by pod ID. */
  readonly ipcs: Map<string, Promise<PodIpc>>;
  /** The latest deletion of each task that is being deleted. */
  readonly taskDeletions: Map<string, Promise<unknown>>;
}

/** The IPC resources that a pod's containers share. */
export interface PodIpc {
  /** Path of the IPC namespace. */
  readonly namespace: string;
  /** The directory mounted at /dev/shm. */
  readonly memory: string;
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
    const images = createImageStore(connection, snapshotter, options.registries, options.peers);
    const cgroups = options.cgroups ?? new AgentCgroups(options.directory, options.logger);
    await cgroups.start();
    const limitSwap = canLimitSwap(cgroups);
    options.logger.info("runtime.containerd-connected", { address, version, snapshotter });
    const { directory, isolation } = options;
    const quotas = new Quotas(options.logger);
    const found = {
      agentKey,
      cgroups,
      quotas,
      sockets: new DockerSockets(directory),
      limitSwap,
      podByContainer: new Map(),
      ipcs: new Map(),
      taskDeletions: new Map(),
    };
    return { connection, records, outputScript, images, snapshotter, directory, isolation, ...found };
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** The directory of a container's cgroup in the primary hierarchy. Empty on a host without cgroups. */
export function cgroupDirsOf(
  { cgroups, directory, podByContainer }: Session,
  id: string,
  subtree = cgroups.primary,
): readonly string[] {
  return subtree === undefined ? [] : [containerCgroup(subtree, directory, id, podByContainer.get(id))];
}

/** A container's cgroup path, relative to the hierarchy root. */
export function cgroupPathOf(session: Session, id: string): string {
  const [dir] = cgroupDirsOf(session, id);
  const mount = session.cgroups.primary?.mount;
  return dir === undefined || mount === undefined
    ? join(fallbackParent(session.directory), id)
    : relative(mount, dir);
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

function canLimitSwap({ primary }: AgentCgroups): boolean {
  if (primary === undefined) return false;
  return existsSync(
    join(primary.parent, primary.version === 1 ? "memory.memsw.limit_in_bytes" : "memory.swap.max"),
  );
}
