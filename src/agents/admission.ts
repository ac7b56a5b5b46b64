// The agent's part of the admission check: free host ports, real disk space, and images, which it pulls. A query gets
// its response within ADMISSION_WAIT_MS. Slower work goes on, and a later query gets its result.

import {
  ADMISSION_REASON_CHARACTERS_MAX,
  type AdmissionQuery,
  type AdmissionQueryFrame,
  type AdmissionResultFrame,
  type AgentVerdict,
  type ImagePull,
} from "../contract/admission/frames.ts";
import { isArchivePath, normalizeReference } from "../contract/container-options/image-reference.ts";
import { DISK_FULL_BYTES } from "../contract/limits.ts";
import { inodePressureOf } from "../contract/metrics/disk-pressure.ts";
import { errorMessage } from "../kernel/errors.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import type { AgentOptions } from "./agent-types.ts";
import { probeTask } from "./checks/task-probe.ts";
import { ImageRefusal } from "./images/local-images.ts";
import {
  ADMISSION_JOBS_MAX,
  ADMISSION_LOOKUP_TIMEOUT_MS,
  ADMISSION_RESULT_KEPT_MS,
  ADMISSION_WAIT_MS,
  LAUNCH_DISK_FRACTION_MIN,
} from "./limits.ts";
import { toIncomingVolume } from "./sandboxes/destinations.ts";
import { MEBIBYTE } from "./sandboxes/disk-consumers.ts";
import type { DiskRoom } from "./sandboxes/disk-room.ts";
import type { Core } from "./supervisor/core.ts";
import { untilTimeout } from "./until-aborted.ts";
import { runCephTask } from "./volumes/rbd/images.ts";
import { findNamedVolume } from "./volumes/volumes.ts";

type Options = Pick<
  AgentOptions,
  "clock" | "runtime" | "volumes" | "boundPorts" | "blockStorage" | "logForwarder" | "probes"
>;

type Findings = Pick<AgentVerdict, "usedBytes" | "fsid" | "orphans" | "space" | "probed">;

interface Job {
  readonly result: Promise<Result<Findings, string>>;
  /** The namespace that the job counts against. */
  readonly owner: string;
  isSlow: boolean;
  isDone: boolean;
}

export class AgentAdmission {
  readonly #core: Core;
  readonly #room: DiskRoom;
  readonly #options: Options;
  readonly #jobs = new Map<string, Job>();

  constructor(core: Core, room: DiskRoom, options: Options) {
    this.#room = room;
    this.#core = core;
    this.#options = options;
  }

  /** Never rejects. */
  async respond(query: AdmissionQueryFrame): Promise<AdmissionResultFrame> {
    const verdict = await this.#check(query).catch((error: unknown) =>
      refused(`failed the check: ${errorMessage(error)}`),
    );
    const reason = verdict.reason.slice(0, ADMISSION_REASON_CHARACTERS_MAX);
    return { kind: "admission-result", id: query.id, ...verdict, reason };
  }

  async #check(query: AdmissionQuery): Promise<AgentVerdict> {
    const { ports, bytes, images, measured, incoming, ceph, logCollector, probe } = query;
    if (probe !== undefined) return await this.#probe(probe);
    if (logCollector !== undefined) return await this.#testCollector(logCollector);
    if (ceph !== undefined) return await this.#askCeph(ceph);
    if (measured.length > 0) return await this.#measure(measured);
    const bound = ports.length === 0 ? [] : ((await this.#options.boundPorts?.()) ?? []);
    const taken = ports.find((port) => bound.includes(port));
    if (taken !== undefined) return refused(`has host port ${taken} in use by another program`);
    const noRoom = incoming === undefined ? null : await this.#checkRoom(incoming);
    if (noRoom !== null) return refused(`has no room: ${noRoom}`);
    const space = await this.#checkSpace(bytes);
    const [first] = images;
    if (space.status === "refused" || first === undefined) return space;
    const pulled = await this.#await(JSON.stringify(images), first.namespace, async () => {
      for (const image of images) await this.#pull(image);
      return {};
    });
    if (pulled === null)
      return { status: "pending", reason: `is pulling ${images.map(({ name }) => name).join(", ")}` };
    // The images may have taken the space.
    return pulled.ok ? await this.#checkSpace(bytes) : refused(`cannot get an image: ${pulled.error}`);
  }

  /** No namespace has the owner's name, so an outage of Ceph takes none of their slots. */
  async #askCeph(task: NonNullable<AdmissionQuery["ceph"]>): Promise<AgentVerdict> {
    const { blockStorage } = this.#options;
    if (blockStorage === undefined) return refused("does not support Ceph volumes");
    const owner = `ceph ${task.do} ${"image" in task ? "image" : "pool"}`;
    const result = await this.#await(JSON.stringify(task), owner, () =>
      runCephTask(blockStorage, task.access, task),
    );
    if (result === null) return { status: "pending", reason: "is waiting for Ceph" };
    return result.ok
      ? { status: "passed", reason: "", ...result.value }
      : refused(`cannot use Ceph: ${result.error}`);
  }

  /** Each task has its own slots, so that probes that hang delay nothing else. */
  async #probe(probe: NonNullable<AdmissionQuery["probe"]>): Promise<AgentVerdict> {
    const result = await this.#await(JSON.stringify(probe), `task ${probe.taskId}`, async () => ({
      probed: await probeTask(this.#core, this.#options, probe),
    }));
    return { status: "passed", reason: "", ...(result?.ok ? result.value : { probed: { kind: "pending" } }) };
  }

  async #testCollector(collector: NonNullable<AdmissionQuery["logCollector"]>): Promise<AgentVerdict> {
    const result = await this.#await(JSON.stringify(collector), "log collector", async () => {
      await this.#options.logForwarder?.check(collector, this.#core.settings.info.hostname);
      return {};
    });
    if (result === null) return { status: "pending", reason: "gets no response from the collector" };
    return result.ok
      ? { status: "passed", reason: "" }
      : refused(`cannot send a test record: ${result.error}`);
  }

  /** Passes if the measurement is slow, because the write checks the room again. */
  async #checkRoom(incoming: NonNullable<AdmissionQuery["incoming"]>): Promise<string | null> {
    const destination = toIncomingVolume(this.#core, incoming, { path: "" });
    return await untilTimeout(
      this.#room.check(destination, incoming.bytes),
      this.#options.clock,
      ADMISSION_WAIT_MS,
    );
  }

  /** The data must not leave the disk too full for a launch. */
  async #checkSpace(bytes: number): Promise<AgentVerdict> {
    const space = await this.#options.volumes.space?.();
    if (space === undefined) return { status: "passed", reason: "" };
    if (inodePressureOf(space) === "full")
      return { ...refused("has run out of inodes on its disk"), freeBytes: 0 };
    const { freeBytes, sizeBytes } = space;
    const spareBytes = Math.min(DISK_FULL_BYTES, sizeBytes * LAUNCH_DISK_FRACTION_MIN);
    if (freeBytes >= bytes + spareBytes) return { status: "passed", reason: "", freeBytes };
    const [free, data, spare] = [freeBytes, bytes, spareBytes].map((each) => Math.ceil(each / MEBIBYTE));
    const needs = bytes === 0 ? "" : `the data needs ${data} MB and `;
    return {
      ...refused(`has ${free} MB free on its disk, but ${needs}${spare} MB must stay free`),
      freeBytes,
    };
  }

  async #pull({ namespace: name, clusterImages, pull, ...image }: ImagePull): Promise<void> {
    const { runtime } = this.#options;
    if (pull === "find" || pull === "reach") return await this.#lookUp(image.name, pull);
    if (runtime.pullImage === undefined) throw new Error("it runs only plain processes");
    const namespace = this.#core.policies.get(name);
    const hostPaths = [image.name].filter(isArchivePath);
    const policy = namespace && { namespace, violation: null, hostPaths, clusterRanges: [] };
    await runtime.pullImage(
      { ...image, pull },
      { ...(clusterImages && { clusterImages }), ...(policy && { policy }) },
    );
  }

  async #lookUp(name: string, pull: "find" | "reach"): Promise<void> {
    const { clock, runtime } = this.#options;
    const aborter = new AbortController();
    const timer = clock.after(ADMISSION_LOOKUP_TIMEOUT_MS, () => aborter.abort());
    try {
      const reference = normalizeReference(name);
      await runtime.images?.lookUp({ reference, dockerConfig: undefined, signal: aborter.signal });
    } catch (error) {
      if (pull === "find" || !(error instanceof ImageRefusal))
        throw new Error(`${name}: ${errorMessage(error)}`);
    } finally {
      timer.cancel();
    }
  }

  /** A size that cannot be measured counts as 0, because the copy checks the space again. */
  async #measure(volumes: AdmissionQuery["measured"]): Promise<AgentVerdict> {
    const paths = volumes
      .flatMap(({ owner, name }) => findNamedVolume(this.#core, owner, name) ?? [])
      .flatMap(({ path, rbd }) => (rbd === undefined ? path : []));
    const used = await this.#await(JSON.stringify(paths), volumes[0]?.owner ?? "", async () => {
      let bytes = 0;
      for (const path of paths) bytes += (await this.#options.volumes.usage?.(path)) ?? 0;
      return { usedBytes: bytes };
    });
    return used === null
      ? { status: "pending", reason: "is measuring the volume" }
      : { status: "passed", reason: "", usedBytes: 0, ...(used.ok && used.value) };
  }

  /** Resolves to null while the work goes on. A failure is reported once, so that the next query tries again. */
  async #await(key: string, owner: string, work: () => Promise<Findings>) {
    const job = this.#jobs.get(key) ?? this.#start(key, owner, work);
    if (job === undefined) return null;
    const result = await untilTimeout(job.result, this.#options.clock, ADMISSION_WAIT_MS);
    if (result === null) job.isSlow = true;
    else if (!result.ok || !job.isSlow) this.#forget(key, job);
    return result;
  }

  #start(key: string, owner: string, work: () => Promise<Findings>): Job | undefined {
    const running = [...this.#jobs.values()].filter((job) => job.owner === owner && !job.isDone);
    if (running.length >= ADMISSION_JOBS_MAX) return undefined;
    const result = work().then(ok, (error: unknown) => err(errorMessage(error)));
    const job: Job = { result, owner, isSlow: false, isDone: false };
    this.#jobs.set(key, job);
    void result.then(() => {
      job.isDone = true;
      if (job.isSlow) this.#options.clock.after(ADMISSION_RESULT_KEPT_MS, () => this.#forget(key, job));
    });
    return job;
  }

  #forget(key: string, job: Job): void {
    if (this.#jobs.get(key) === job) this.#jobs.delete(key);
  }
}

function refused(reason: string): AgentVerdict {
  return { status: "refused", reason };
}
