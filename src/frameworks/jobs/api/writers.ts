// Refuses a job that Tepui would start by itself beside another writer of its data. A run that a user starts may join
// it. Every job is refused if it names shared storage but would get an empty volume.

import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import type { VolumeRequest } from "../../../contract/named-volumes.ts";
import { err } from "../../../kernel/result.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import {
  type OtherWorkloads,
  refusalText,
  secondWriterError,
  sharesVolumes,
  type Writer,
} from "../../shared/definitions/one-writer.ts";
import { unlocatedStorageError } from "../../shared/definitions/storage-names.ts";
import type { Write } from "../../shared/definitions/writes.ts";
import type { JobsView } from "../core/model.ts";
import type { RunningJobs } from "../core/ports.ts";
import type { JobDefinition } from "../definitions/types.ts";
import { mountsOfJob, writesOfJob } from "../definitions/volumes.ts";

type Jobs = JobsView["jobs"];
type Find = (id: string) => JobDefinition | undefined;

export function withWriterCheck(
  jobs: RunningJobs | undefined,
  services: OtherWorkloads,
  namespaces: () => Namespaces,
): RunningJobs | undefined {
  if (jobs === undefined) return undefined;
  const refusal = (error: string) => err({ kind: "invalid", path: "/run/volumes", error } as const);
  return {
    ...jobs,
    async define(definition, mode) {
      const all = jobs.state().jobs;
      const error = volumeErrorOf(
        definition,
        all.get(definition.id)?.definition,
        all,
        services,
        namespaces(),
      );
      return error === undefined ? await jobs.define(definition, mode) : refusal(error);
    },
    async submit(submission) {
      const error = storageErrorOf(submission.definition, undefined, jobs.state().jobs, services);
      return error === undefined ? await jobs.submit(submission) : refusal(error);
    },
  };
}

export function volumeErrorOf(
  job: JobDefinition,
  stored: JobDefinition | undefined,
  jobs: Jobs,
  services: OtherWorkloads,
  namespaces: Namespaces,
): string | undefined {
  const storageError = storageErrorOf(job, stored, jobs, services);
  if (storageError !== undefined) return storageError;
  const write = abandonedWriteOf(job);
  if (write !== undefined && !(stored && abandonedWriteOf(stored)))
    return refusalText(
      `if an agent is unreachable, two tasks of job ${job.id}`,
      write,
      "Remove the unreachableStrategy",
    );
  const find: Find = (id) => jobs.get(id)?.definition;
  const writer = writerOfJob(job, find);
  const before = stored && writerOfJob(stored, find);
  return (
    writer && secondWriterError(writer, before, [...services.writers(), ...jobWriters(jobs)], namespaces)
  );
}

function storageErrorOf(
  { id, run }: JobDefinition,
  stored: JobDefinition | undefined,
  jobs: Jobs,
  services: OtherWorkloads,
): string | undefined {
  const others = () => [...services.mounts(), ...jobMounts(jobs, id)];
  const before = stored ? mountsOfJob(id, stored.run) : [];
  return unlocatedStorageError(`job ${id}`, mountsOfJob(id, run), before, others);
}

export function jobWorkloads(running: () => RunningJobs | undefined): OtherWorkloads {
  const jobs = (): Jobs => running()?.state().jobs ?? new Map();
  return { writers: () => jobWriters(jobs()), mounts: () => jobMounts(jobs()) };
}

function jobMounts(jobs: Jobs, exceptId?: string): readonly VolumeRequest[] {
  return [...jobs.values()].flatMap(({ definition: { id, run } }) =>
    id === exceptId ? [] : mountsOfJob(id, run),
  );
}

function jobWriters(jobs: Jobs): readonly Writer[] {
  const find: Find = (id) => jobs.get(id)?.definition;
  return [...jobs.values()].flatMap(({ definition }) => writerOfJob(definition, find) ?? []);
}

/** Undefined if only users start the job, or if it writes to nothing or declares the sharing. */
export function writerOfJob(job: JobDefinition, find: Find): Writer | undefined {
  const { id, run, labels, schedules, dependencies } = job;
  const isAutomatic = dependencies.length > 0 || schedules.some(({ enabled }) => enabled);
  const writes = isAutomatic && sharesVolumes(labels) !== true ? writesOfJob(id, run) : [];
  if (writes.length === 0) return undefined;
  return {
    title: `job ${id}`,
    path: pathOfJob(id),
    isJob: true,
    writes,
    project: `job ${firstOfChain(job, find)}`,
  };
}

/** A new definition may have a cycle, which is refused later. */
function firstOfChain(job: JobDefinition, find: Find): string {
  const chain = new Set([job]);
  for (const { dependencies } of chain) {
    const parent = find(dependencies[0]?.id ?? "");
    if (parent !== undefined) chain.add(parent);
  }
  return ([...chain].at(-1) ?? job).id;
}

/** The data to which a task may still write after the job's own timeout has given it up. A gang shares its data anyway. */
function abandonedWriteOf({ id, run, labels }: JobDefinition): Write | undefined {
  if (typeof run.unreachableStrategy !== "object" || run.gang === true || sharesVolumes(labels) === true)
    return undefined;
  return writesOfJob(id, run).find(({ kind }) => kind !== "volume");
}
