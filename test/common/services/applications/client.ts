// Releases the applications of the namespace `shop` through the API, and reads what they run.
import { expect } from "vitest";
import type {
  ApplicationView,
  ReleaseRequest,
  ReleaseResponse,
  ReleaseView,
} from "../../../../src/contract/calls/releases.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";

export function jobOf(name: string, version: string, run: object = {}): Record<string, unknown> {
  return {
    id: `shop.${name.replaceAll("/", ".")}`,
    schedules: [{ id: "yearly", cron: "0 3 1 6 *" }],
    run: { cmd: "echo $V $PASSWORD", cpus: 0.1, mem: 32, env: { V: version }, ...run },
  };
}

export function requestOf(
  apps: readonly object[],
  jobs: readonly object[] = [],
  others = {},
): ReleaseRequest {
  return { services: apps.map((body) => ({ kind: "app", body })), jobs, ...others } as ReleaseRequest;
}

export async function send(
  user: User,
  method: string,
  path: string,
  body?: object,
): Promise<ReleaseResponse> {
  const { status, text } = await user.request(method, path, body);
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

export async function releasesOf(user: User, application: string): Promise<readonly ReleaseView[]> {
  return (JSON.parse(await user.get(`/v2/applications${application}`)) as ApplicationView).releases;
}

/** Waits until the release has ended, and its services have returned if it has failed. */
export function outcomeOf(user: User, { application, release }: ReleaseResponse): Promise<ReleaseView> {
  return until(async () => {
    const ended = (await releasesOf(user, application)).find(({ number }) => number === release?.number);
    if (ended === undefined || ended.status === "running") throw new Error(JSON.stringify(ended));
    const deployments: readonly { affectedApps: string[] }[] = JSON.parse(await user.get("/v2/deployments"));
    const affected = deployments.flatMap(({ affectedApps }) => affectedApps);
    if (ended.status !== "paused")
      expect(ended.services.filter(({ id }) => affected.includes(id))).toEqual([]);
    return ended;
  }, RELEASE_MS_MAX);
}

const RELEASE_MS_MAX = 120_000;

/** Undefined if the job does not exist. */
export async function jobVersion(user: User, name: string): Promise<string | undefined> {
  const { status, text } = await user.request("GET", `/v1/jobs/shop.${name.replaceAll("/", ".")}`);
  expect([200, 404]).toContain(status);
  return status === 200 ? JSON.parse(text).run.env.V : undefined;
}

/** The keys of the services' and the jobs' stores. */
export async function storedKeys(admin: User): Promise<string> {
  const keysOf = (store: string) => admin.run(`store ls ${store} --owner services`);
  return `${await keysOf("marathon")}${await keysOf("jobs")}`;
}
