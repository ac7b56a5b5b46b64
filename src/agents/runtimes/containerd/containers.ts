// The lifecycle of one container in containerd: snapshot, container object, task and cleanup.

import { access, chmod, readdir, writeFile } from "node:fs/promises";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import { status } from "@grpc/grpc-js";
import { enqueue } from "../../../kernel/concurrency/enqueue.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { succeeds } from "../../expected-errors.ts";
import { logToSandbox } from "../../fetcher/sandbox-files.ts";
import { assertHostPaths, assertUser } from "../../policy/host-checks.ts";
import { type ContainerSpec, RuntimeFailure, type TerminalSize, type WithoutSlot } from "../../runtime.ts";
import { chownContents } from "../../sandboxes/untrusted-tree.ts";
import { cgroupPids, outOfMemoryKills, peakMemoryIn, readText, removeCgroups } from "../cgroups/cgroups.ts";
import { outOfMemoryIn } from "../cgroups/oom-cause.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../limits.ts";
import { sendSignal } from "../proc.ts";
import { removeTerminalFiles } from "../terminals.ts";
import { ignoreNotFound, ignoreTaskGone, isNotFound, isStatus } from "./client/connection.ts";
import {
  closeInput,
  createContainer,
  createTask,
  deleteContainer,
  deleteTask,
  getTask,
  killTask,
  type ListedContainer,
  listTasks,
  type Mount,
  prepareSnapshot,
  removeSnapshot,
  resizeTerminal,
  startTask,
  streamContainers,
  type TaskProcess,
} from "./client/methods.ts";
import { toExecFailure } from "./exec-failure.ts";
import { readImageRecord, writeImageRecord } from "./image-record.ts";
import type { ReadyImage } from "./images/image-store.ts";
import { ensureLaunchImage } from "./images/launch-image.ts";
import { cgroupDirsOf, type Session } from "./session.ts";
import { admitBoundUser } from "./spec/bound-user.ts";
import { containerOptions, workingDirOf } from "./spec/container-options.ts";
import { prepareOutput, resolveUser } from "./spec/image-accounts.ts";
import { pinSandbox, removeMounts } from "./spec/mounts.ts";
import { OCI_SPEC_TYPE, type OciOptions, ociSpec } from "./spec/oci-spec.ts";
import { removePodIpc } from "./spec/pod-ipc.ts";
import { terminalDir, withStdio } from "./stdio.ts";
import { sendStopSignal } from "./stop-signal.ts";
import { prepareContainerVolumes, type VolumeContext } from "./volumes/container-volumes.ts";
import { checkNestedMounts } from "./volumes/nested-mounts.ts";
import { pinsDirOf, removePins } from "./volumes/pins.ts";

const RUNTIME_NAME = "io.containerd.runc.v2";
const AGENT_LABEL = "tepui.agent";
const UPPER_DIR = "upperdir=";
const HOST_FILES = ["/etc/resolv.conf", "/etc/hosts"];

/** A container's root file system. */
export interface ContainerRoot {
  readonly image: ReadyImage;
  readonly snapshotKey: string;
  readonly mounts: readonly Mount[];
  /** Called when the volumes exist, before the container is created. */
  onPrepared?(spec: ContainerSpec, options: OciOptions): Promise<void>;
}

export async function ensureImage(
  session: Session,
  spec: ContainerSpec,
  withoutSlot: WithoutSlot,
): Promise<ReadyImage> {
  if (spec.image === undefined) {
    throw new RuntimeFailure("launch-failed", "the containerd runtime requires a task to have an image");
  }
  // A bare container's stderr has only its own output. A full disk must not fail the launch here.
  const report = async (line: string): Promise<void> => {
    if (spec.linux?.isBare !== true) await logToSandbox(spec.sandbox, line);
  };
  // Checked here for image archives, and again before mounting, because a pull can be slow.
  await assertHostPaths(spec.policy);
  const image = await ensureLaunchImage(
    session.images,
    spec,
    {
      name: spec.image,
      architectures: spec.architectures,
      logins: spec.imageLogins,
      pull: spec.pullAlways === true ? "always" : spec.resolvesTag === true ? "if-moved" : "if-missing",
    },
    withoutSlot,
    (line) => void report(line),
  );
  if (image.settings.warning !== undefined) await report(`Warning: ${image.settings.warning}`);
  return image;
}

/** Creates a root file system that is removed with the container. */
export async function temporaryRoot(session: Session, id: string, image: ReadyImage): Promise<ContainerRoot> {
  return { image, snapshotKey: id, mounts: await prepareRoot(session, id, image) };
}

/**
 * Creates and starts the container.
 * @returns its PID on the host, or 0 if the spec requests only its layer
 */
export async function startContainer(
  session: Session,
  spec: ContainerSpec,
  root: ContainerRoot,
  waiting: Omit<VolumeContext, "mounts">,
): Promise<number> {
  const { group } = spec;
  const { image, mounts } = root;
  if (group !== undefined) session.podByContainer.set(spec.id, group);
  await session.cgroups.prepare(group);
  await writeImageRecord(session, spec, image);
  await limitLayer(session, spec, mounts);
  await markAsContainer(mounts);
  const {
    options,
    spec: mounted,
    nested,
  } = await prepareContainer(session, spec, image, { ...waiting, mounts });
  await root.onPrepared?.(mounted, options);
  if (spec.layer?.isLayerOnly === true) return 0;
  await createContainerObject(session, spec, root, options);
  try {
    const { pid } = await withStdio(session, spec, (stdio) =>
      session.connection.call(createTask, { containerId: spec.id, rootfs: mounts, ...stdio }),
    );
    // runc sets `cpu.idle` only since version 1.2, and fails on a kernel without it.
    if (spec.limits.revocable) await session.cgroups.resize(spec.id, pid, spec.limits);
    if (spec.terminal !== undefined) await resizeTerminalOf(session, spec.id, spec.terminal);
    await checkNestedMounts(nested, pid);
    await removePins(pinsDirOf(session, spec.id), true);
    await session.records.write(spec.id, {
      stage: "running",
      pid,
      ...(group === undefined ? {} : { group }),
    });
    await session.connection.call(startTask, { containerId: spec.id });
    return pid;
  } catch (error) {
    throw toExecFailure(error) ?? error;
  }
}

function upperDirOf([root]: readonly Mount[]): string | undefined {
  return root?.options.find((option) => option.startsWith(UPPER_DIR))?.slice(UPPER_DIR.length);
}

/**
 * Programs look for /.dockerenv to learn that they run in a container. `wx` follows no symlink that an earlier run has
 * left there, and a full disk must not fail the launch here.
 */
async function markAsContainer(mounts: readonly Mount[]): Promise<void> {
  const dir = upperDirOf(mounts) ?? mounts.find(({ type }) => type === "bind")?.source;
  if (dir === undefined) return;
  await writeFile(join(dir, ".dockerenv"), "", { flag: "wx", mode: 0o755 }).catch(() => undefined);
}

/** The overlay's upper and work directories must be in one project, so their parent gets the quota. */
async function limitLayer({ quotas }: Session, spec: ContainerSpec, mounts: readonly Mount[]): Promise<void> {
  const { layerLimitMb = 0, layer } = spec;
  const upper = upperDirOf(mounts);
  // A layer that outlives its container may have the limit of an earlier one.
  if (upper === undefined || (layerLimitMb === 0 && layer === undefined)) return;
  if (layerLimitMb > 0 && (await readdir(upper)).length === 0) await quotas.assignProject(dirname(upper));
  await quotas.limit(dirname(upper), layerLimitMb);
}

export async function closeInputOf({ connection }: Session, containerId: ContainerId): Promise<void> {
  await ignoreTaskGone(connection.call(closeInput, { containerId, execId: "", stdin: true }));
}

export async function resizeTerminalOf(
  session: Session,
  containerId: ContainerId,
  { rows, columns }: TerminalSize,
  execId = "",
): Promise<void> {
  const request = { containerId, execId, width: columns, height: rows };
  await ignoreTaskGone(session.connection.call(resizeTerminal, request));
}

export async function prepareRoot(
  session: Session,
  id: string,
  image: ReadyImage,
): Promise<readonly Mount[]> {
  const labels = { "containerd.io/gc.root": new Date().toISOString() };
  const request = { snapshotter: session.snapshotter, key: id, parent: image.snapshot, labels };
  const { mounts } = await session.connection.call(prepareSnapshot, request);
  const upper = upperDirOf(mounts);
  // containerd applies its umask to the root directory. With 027, only root could run a program.
  if (upper !== undefined) await chmod(upper, 0o755);
  return mounts;
}

async function prepareContainer(
  session: Session,
  spec: ContainerSpec,
  image: ReadyImage,
  context: VolumeContext,
) {
  const { mounts } = context;
  const account =
    (await admitBoundUser(spec, mounts, workingDirOf(spec, image))) ??
    (await resolveUser(spec.user ?? image.settings.user, image.name, mounts));
  assertUser(spec.policy, account, true);
  await assertHostPaths(spec.policy);
  const sandbox = await pinSandbox(session, spec);
  // The fetcher does not know the image's users.
  if (spec.hasUpload === true && account.uid !== 0) await chownContents(sandbox, account);
  await prepareOutput(join(sandbox, "stdout"), account);
  await prepareOutput(join(sandbox, "stderr"), account);
  const prepared = await prepareContainerVolumes(session, spec, account, context);
  const hostFiles = spec.joined === undefined ? await existing(HOST_FILES) : [];
  return {
    ...prepared,
    options: await containerOptions(
      session,
      { ...prepared.spec, sandbox },
      image,
      mounts,
      account,
      hostFiles,
    ),
  };
}

async function createContainerObject(
  session: Session,
  spec: ContainerSpec,
  { image, snapshotKey }: ContainerRoot,
  options: OciOptions,
): Promise<void> {
  const value = ociSpec(options);
  const container = {
    id: spec.id,
    labels: { [AGENT_LABEL]: session.agentKey },
    image: image.name,
    runtime: { name: RUNTIME_NAME },
    spec: { typeUrl: OCI_SPEC_TYPE, value },
    snapshotter: session.snapshotter,
    snapshotKey,
  };
  await session.connection.call(createContainer, { container });
}

/** Returns the container's task, or undefined if it has none. */
export async function findTask(session: Session, id: string): Promise<TaskProcess | undefined> {
  try {
    return (await session.connection.call(getTask, { containerId: id })).process ?? undefined;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}

/**
 * Lists the namespace's tasks. Returns an empty map if they exceed the message size limit; callers then get each task
 * separately.
 */
export async function listTasksById(session: Session): Promise<ReadonlyMap<string, TaskProcess>> {
  try {
    const { tasks } = await session.connection.call(listTasks, {});
    return new Map(tasks.map((task) => [task.id, task]));
  } catch (error) {
    if (isStatus(error, status.RESOURCE_EXHAUSTED)) return new Map();
    throw error;
  }
}

/** Asks the container to exit: with its stop signal if it has one, otherwise with SIGTERM to every process. */
export async function stopContainer(session: Session, id: ContainerId, clock: Clock): Promise<void> {
  const [record, { stop } = {}] = await Promise.all([session.records.read(id), readImageRecord(session, id)]);
  if (stop === undefined || record?.stage !== "running") return await signalContainer(session, id, "SIGTERM");
  const members = await cgroupPids(cgroupDirsOf(session, id));
  if (members.length === 0) {
    const request = { containerId: id, signal: stop.signal, all: false };
    return await ignoreTaskGone(session.connection.call(killTask, request));
  }
  const isStopping = sendStopSignal(record.pid, members, stop);
  if (stop.unhandledGraceMs === undefined) return;
  clock.after(stop.unhandledGraceMs, () => {
    // If this fails, the supervisor kills the container at the end of the grace period.
    if (!isStopping()) signalContainer(session, id, "SIGKILL").catch(() => undefined);
  });
}

/**
 * Signals every process of the container; a no-op if it has exited. The agent sends the signal itself, because
 * containerd would run runc, which since 1.2 signals only the init process. When that exits, the kernel kills the other
 * processes, or the shim does if the PID namespace is shared.
 */
export async function signalContainer(
  session: Session,
  id: string,
  signal: "SIGTERM" | "SIGKILL",
): Promise<void> {
  const members = await cgroupPids(await ownCgroups(session, id));
  if (members.length > 0) return sendSignal(members, signal);
  const request = { containerId: id, signal: constants.signals[signal], all: true };
  await ignoreTaskGone(session.connection.call(killTask, request));
}

/** Empty for an ID that this runtime did not launch: a cgroup with that name belongs to a process task or a pod. */
async function ownCgroups(session: Session, id: string): Promise<readonly string[]> {
  return (await session.records.read(asId<ContainerId>(id))) === undefined ? [] : cgroupDirsOf(session, id);
}

export function countOomKills(session: Session, id: string): number {
  return outOfMemoryKills(cgroupDirsOf(session, id));
}

/** Whether the container had an OOM kill. Must be called before its task is deleted. */
export function ranOutOfMemory(session: Session, id: string): ReturnType<typeof outOfMemoryIn> {
  return session.cgroups.namespaces.outOfMemory(id) || outOfMemoryIn(cgroupDirsOf(session, id));
}

/** Must be called before the container's task is deleted. */
export function peakMemoryOf(session: Session, id: string): ReturnType<typeof peakMemoryIn> {
  return peakMemoryIn(cgroupDirsOf(session, id));
}

/** Must be called before the container's task is deleted. */
export function failedToFork(session: Session, id: string): boolean {
  return cgroupDirsOf(session, id, session.cgroups.pids).some((dir) =>
    /^max [1-9]/m.test(readText(join(dir, "pids.events"))),
  );
}

/**
 * Deletes a stopped task. Resolves when all its output has been written. Deletions of one task run in turn, because the
 * first shuts the shim down, which fails a concurrent one with "ttrpc: closed".
 */
export async function deleteStoppedTask({ connection, taskDeletions }: Session, id: string): Promise<void> {
  await enqueue(taskDeletions, id, () => ignoreNotFound(connection.call(deleteTask, { containerId: id })));
}

/** Kills the container if it is running, and removes its task, container object, snapshot and cgroup. */
export async function removeContainer(session: Session, id: ContainerId, clock: Clock): Promise<void> {
  const { connection, snapshotter } = session;
  await killAndDeleteTask(session, id, clock);
  await ignoreNotFound(connection.call(deleteContainer, { id }));
  await ignoreNotFound(connection.call(removeSnapshot, { snapshotter, key: id }));
  await removePins(pinsDirOf(session, id));
  await removeMounts(session, id);
  await session.sockets.remove(id);
  await removePodIpc(session, id);
  await removeTerminalFiles(terminalDir(session, id));
  await removeCgroups(await ownCgroups(session, id)).catch(() => undefined);
  session.podByContainer.delete(id);
}

/**
 * Retries until the task has stopped. Before that, containerd rejects the deletion with FAILED_PRECONDITION, or the
 * shim with UNKNOWN.
 */
async function killAndDeleteTask(session: Session, id: string, clock: Clock): Promise<void> {
  const ignoreNotStopped = (error: unknown): void => {
    if (!isStatus(error, status.FAILED_PRECONDITION, status.UNKNOWN)) throw error;
  };
  for (let round = 0; round < SETTLE_ROUNDS; round++) {
    await signalContainer(session, id, "SIGKILL").catch(ignoreNotStopped);
    try {
      return await deleteStoppedTask(session, id);
    } catch (error) {
      ignoreNotStopped(error);
    }
    await delay(clock, SETTLE_POLL_MS);
  }
}

/** Lists the IDs of this agent's containers. Uses the streaming call to avoid the message size limit. */
export async function listAgentContainers(session: Session): Promise<readonly string[]> {
  const filters = [`labels."${AGENT_LABEL}"==${session.agentKey}`];
  const ids: string[] = [];
  for await (const message of session.connection.readStream(streamContainers, { filters })) {
    const { container } = message as ListedContainer;
    if (container !== null) ids.push(container.id);
  }
  return ids;
}

async function existing(paths: readonly string[]): Promise<string[]> {
  const found = await Promise.all(paths.map((path) => succeeds(access(path))));
  return paths.filter((_, at) => found[at]);
}
