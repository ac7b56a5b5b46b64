// A member of a namespace who starts small services and reads single objects, to measure Kubernetes' objectives.
import { setTimeout as sleep } from "node:timers/promises";
import { now, progress } from "../fleet/progress.ts";
import type { ScaleCluster } from "./cluster.ts";
import type { Phases } from "./phases.ts";
import { appOf, NAMESPACES, namespaceAt } from "./workload.ts";

export const PROBE_NAMESPACE = namespaceAt(NAMESPACES.length - 1);
const PROBE_MS = 300;

/** Starts probes at a fixed rate, however long the earlier ones take. A call's time includes its retries. */
export async function probeDuring(
  work: Promise<unknown>,
  cluster: ScaleCluster,
  phases: Phases,
  token: string,
) {
  const { servicesApi, masterApi, fleet } = cluster;
  const [calls, starts]: [number[], number[]] = [[], []];
  let failedCalls = 0;
  async function call(
    api: typeof masterApi,
    method: string,
    path: string,
    body: object | null = null,
  ): Promise<void> {
    const sentAt = now();
    const onFailure = (error: unknown): boolean => {
      progress(`  ${method} ${path}: ${String(error).split("\n")[0]}`);
      failedCalls++;
      // An earlier attempt has deleted it.
      return method === "DELETE" && String(error).includes(": 404 ");
    };
    await phases.until(() => api(method, path, body, token).then(() => true, onFailure), 1_000);
    calls.push(now() - sentAt);
  }
  async function probe(id: string): Promise<void> {
    const createdAt = now();
    await call(servicesApi, "PUT", `/v2/apps${id}?force=true`, appOf({ id, instances: 1 }));
    await call(servicesApi, "GET", `/v2/apps${id}`);
    await call(servicesApi, "GET", `/v1/jobs/${PROBE_NAMESPACE}.batch`);
    await call(masterApi, "GET", `/tepui/v1/namespaces/${PROBE_NAMESPACE}`);
    await phases.until(async () => (await fleet.call("runningAt", id)) !== undefined, 1_000);
    starts.push(((await fleet.call("runningAt", id)) ?? 0) - createdAt);
    await call(servicesApi, "DELETE", `/v2/apps${id}?force=true`);
  }
  const probes: Promise<void>[] = [];
  const ended = work.then(() => true);
  do {
    const started = probe(`/${PROBE_NAMESPACE}/probe-${probes.length}`);
    started.catch((error: unknown) => progress(String(error)));
    probes.push(started);
  } while (!(await Promise.race([ended, sleep(PROBE_MS, false)])));
  await Promise.all(probes);
  return { failedCalls, calls: percentiles(calls), starts: percentiles(starts) };
}

function percentiles(milliseconds: readonly number[]) {
  const sorted = milliseconds.toSorted((a, b) => a - b);
  const seconds = (share: number) => (sorted[Math.ceil(share * sorted.length) - 1] ?? 0) / 1_000;
  return { count: sorted.length, p50: seconds(0.5), p99: seconds(0.99) };
}
