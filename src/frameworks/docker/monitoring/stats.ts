// GET /containers/:id/stats: one sample of a container's resource usage, or one per second.

import type { ContainerStatistics, InterfaceCounters } from "../../../contract/container-control.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { readStatistics } from "../../sdk/agent/index.ts";
import { invalid } from "../http/errors.ts";
import { booleanParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { findContainerOrTask, getContainerOrTask } from "../swarm/containers/lookup.ts";
import { askAgent } from "./ask-agent.ts";

const SAMPLE_INTERVAL_MS = 1_000;
const ZERO_TIME = "0001-01-01T00:00:00Z";

/** Undefined while the container is not running. */
type Sample = ContainerStatistics | undefined;

export async function stats(call: Call): Promise<Reply | undefined> {
  const { engine, query } = call;
  const isStream = booleanParam(query, "stream", true);
  const isOneShot = booleanParam(query, "one-shot");
  if (isStream && isOneShot) throw invalid("cannot have stream=true and one-shot=true");
  const container = await findContainerOrTask(call, "view");
  const first = await askAgent(engine, container, readStatistics);
  if (isStream) return await stream(call, container, first);
  if (isOneShot || first === undefined) return { status: 200, body: statsView(container, first, undefined) };
  // Clients compute the CPU percentage from two samples.
  await delay(engine.clock, SAMPLE_INTERVAL_MS);
  return {
    status: 200,
    body: statsView(container, await askAgent(engine, container, readStatistics), first),
  };
}

/** Ends when the container is removed. Skips the samples that an agent does not deliver or the client does not read. */
async function stream(call: Call, initial: Container, first: Sample): Promise<undefined> {
  const { engine, response, signal } = call;
  let previous: Sample;
  const send = (container: Container, sample: Sample): void => {
    if (!response.writableNeedDrain)
      response.write(`${JSON.stringify(statsView(container, sample, previous))}\n`);
    previous = sample;
  };
  response.writeHead(200, { "Content-Type": "application/json" });
  send(initial, first);
  for (;;) {
    await delay(engine.clock, SAMPLE_INTERVAL_MS);
    const container = getContainerOrTask(engine, initial.id);
    if (container === undefined || signal.aborted) return void response.end();
    await askAgent(engine, container, readStatistics).then(
      (sample) => send(container, sample),
      () => undefined,
    );
  }
}

/** dockerd has these only with cgroup v1. */
const UNKNOWN_BLOCK_IO = Object.fromEntries(
  ["io_serviced", "io_queue", "io_service_time", "io_wait_time", "io_merged", "io_time", "sectors"].map(
    (name) => [`${name}_recursive`, null],
  ),
);

function statsView({ id, name }: Container, sample: Sample, previous: Sample): object {
  const interfaces = Object.entries(sample?.interfaces ?? {}).map(([device, { received, sent }]) => [
    device,
    { ...directionView("rx", received), ...directionView("tx", sent) },
  ]);
  const diskBytes = sample?.disks.flatMap(({ major, minor, readBytes, writtenBytes }) => [
    { major, minor, op: "read", value: readBytes },
    { major, minor, op: "write", value: writtenBytes },
  ]);
  return {
    id,
    name: `/${name}`,
    read: timeOf(sample),
    preread: timeOf(previous),
    pids_stats: { current: sample?.usage.threads },
    blkio_stats: { ...UNKNOWN_BLOCK_IO, io_service_bytes_recursive: diskBytes ?? null },
    num_procs: 0,
    storage_stats: {},
    cpu_stats: cpuView(sample),
    precpu_stats: cpuView(previous),
    memory_stats: sample === undefined ? {} : memoryView(sample),
    ...(interfaces.length === 0 ? {} : { networks: Object.fromEntries(interfaces) }),
  };
}

function timeOf(sample: Sample): string {
  return sample === undefined ? ZERO_TIME : new Date(sample.usage.timestamp * 1_000).toISOString();
}

function directionView(prefix: string, counters: InterfaceCounters): object {
  return Object.fromEntries(Object.entries(counters).map(([name, value]) => [`${prefix}_${name}`, value]));
}

function nanoseconds(seconds = 0): number {
  return Math.round(seconds * 1e9);
}

function cpuView(sample: Sample): object {
  const { usage, host } = sample ?? {};
  const user = nanoseconds(usage?.cpus_user_time_secs);
  const system = nanoseconds(usage?.cpus_system_time_secs);
  return {
    cpu_usage: { total_usage: user + system, usage_in_kernelmode: system, usage_in_usermode: user },
    ...(host && { system_cpu_usage: nanoseconds(host.cpuSeconds), online_cpus: host.cpus }),
    throttling_data: {
      periods: usage?.cpus_nr_periods ?? 0,
      throttled_periods: usage?.cpus_nr_throttled ?? 0,
      throttled_time: nanoseconds(usage?.cpus_throttled_time_secs),
    },
  };
}

/** `stats` has the names of cgroup v2, whichever version the agent uses. */
function memoryView({ usage, host, inactiveFileBytes }: ContainerStatistics): object {
  const { mem_rss_bytes: anon = 0, mem_file_bytes: file = 0, mem_mapped_file_bytes: mapped = 0 } = usage;
  return {
    usage: usage.mem_total_bytes ?? anon,
    limit: usage.mem_limit_bytes ?? host.memoryBytes,
    stats: { anon, file, file_mapped: mapped, inactive_file: inactiveFileBytes },
  };
}
