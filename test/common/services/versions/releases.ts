// Draws releases, rollbacks and failovers of an application, and checks that its parts never end up with different versions.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { ReleaseResponse } from "../../../../src/contract/calls/releases.ts";
import type { Random } from "../../../../src/kernel/ports.ts";
import { chance, pick } from "../../../../src/kernel/random.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";
import { jobOf, jobVersion, outcomeOf, releasesOf, requestOf, send } from "../applications/client.ts";
import { appOf, commandOf, runningVersions } from "./observe.ts";

const APPLICATION = "/shop/site";
const PATH = `/v2/applications${APPLICATION}`;
const MIGRATION_SECONDS = 4;

/** The fields of `web`, which is updated after `worker` has finished. */
const BEHAVIORS = {
  works: {},
  migrates: { labels: { TEPUI_RELEASE_COMMAND: `sleep ${MIGRATION_SECONDS}` } },
  "fails to migrate": { labels: { TEPUI_RELEASE_COMMAND: "sleep 2; exit 1" } },
  crashes: { cmd: "exit 1" },
  "times out": { cmd: commandOf("broken"), labels: { TEPUI_ROLLBACK_AFTER_SECONDS: "30" } },
  hangs: { cmd: commandOf("broken") },
};
const KINDS = [
  ...(Object.keys(BEHAVIORS) as (keyof typeof BEHAVIORS)[]),
  "works",
  "rollback",
  "rollback",
] as const;

interface Version {
  readonly name: string;
  /** It has a further service and a further job. */
  readonly hasExtras: boolean;
}

export interface ReleaseWorld {
  readonly user: User;
  readonly random: Random;
  readonly trace: string[];
  failOver(): Promise<void>;
}

export async function runReleases(world: ReleaseWorld, steps: number): Promise<void> {
  const { user, random, trace } = world;
  /** A rollback removes the last one. */
  const worked: Version[] = [];
  /** The next command supersedes it. */
  let hanging: Version | undefined;
  for (let step = 0; step < steps; step++) {
    const kind = step === 0 ? "works" : pick(random, KINDS);
    // An omitted part would stay, so only a rollback takes the extras away.
    const hadExtras: boolean = (hanging ?? worked.at(-1))?.hasExtras === true;
    const next: Version = { name: `r${step}`, hasExtras: hadExtras || chance(random, 1 / 4) };
    trace.push(`release ${next.name} ${kind}${next.hasExtras ? " with extras" : ""}`);
    hanging = kind === "hangs" && chance(random, 1 / 2) ? next : undefined;
    if (kind === "rollback") await rollBack(world, worked);
    else {
      const started = await send(user, "POST", "/v2/releases?force=true", fileOf(next, BEHAVIORS[kind]));
      await disturb(world, kind === "migrates" ? worked.at(-1) : undefined);
      if (hanging !== undefined) continue;
      if (kind === "hangs") await send(user, "POST", `${PATH}/rollback`);
      const { status } = await outcomeOf(user, started);
      expect(status === "finished").toBe(kind === "works" || kind === "migrates");
      if (status === "finished") worked.push(next);
    }
    await until(async () => expect(await observeParts(user)).toEqual(expectedParts(worked.at(-1))));
  }
  await send(user, "DELETE", PATH);
  await disturb(world);
  await until(async () => expect((await user.request("GET", PATH)).status).toBe(404));
  expect(await observeParts(user)).toEqual(expectedParts(undefined));
}

async function rollBack(world: ReleaseWorld, worked: Version[]): Promise<void> {
  const { user } = world;
  const releases = await releasesOf(user, APPLICATION);
  const { status, text } = await user.request("POST", `${PATH}/rollback`);
  const isHanging = releases[0]?.status === "running";
  // The history always has the release before the current one, but may have lost older ones.
  const mayFail = worked.length === 1 || (releases.at(-1)?.number ?? 0) > 1;
  if (status === 409 && mayFail && !isHanging) return;
  expect(status, text).toBe(200);
  if (!isHanging) worked.pop();
  await disturb(world);
  await outcomeOf(user, JSON.parse(text) as ReleaseResponse);
}

/** @param old the version that the jobs must keep until a migration could have ended */
async function disturb({ user, random, trace, failOver }: ReleaseWorld, old?: Version): Promise<void> {
  const delayMs = pick(random, [0, 20, 500, 2_000, 3_500, 6_000, 9_000]);
  await sleep(delayMs);
  if (old !== undefined && delayMs < MIGRATION_SECONDS * 1_000)
    expect(await jobVersion(user, "site/report")).toBe(old.name);
  if (!chance(random, 1 / 2)) return;
  trace.push(`failover after ${delayMs} ms`);
  await failOver();
  await until(() => user.get("/v1/jobs"));
}

function fileOf({ name, hasExtras }: Version, web: object): object {
  const apps = [
    appOf("site/worker", name),
    appOf("site/web", name, { dependencies: ["/shop/site/worker"], ...web }),
    ...(hasExtras ? [appOf("site/cache", name)] : []),
  ];
  return requestOf(apps, [jobOf("site/report", name), ...(hasExtras ? [jobOf("site/sweep", name)] : [])]);
}

function expectedParts(version: Version | undefined) {
  const { name, hasExtras = false } = version ?? {};
  const extra = hasExtras ? name : undefined;
  return { web: name, worker: name, report: name, cache: extra, sweep: extra };
}

async function observeParts(user: User) {
  const running = async (name: string) =>
    (await user.request("GET", `/v2/apps${APPLICATION}/${name}`)).status === 404
      ? undefined
      : (await runningVersions(user, `site/${name}`)).join(" ");
  return {
    web: await running("web"),
    worker: await running("worker"),
    cache: await running("cache"),
    report: await jobVersion(user, "site/report"),
    sweep: await jobVersion(user, "site/sweep"),
  };
}
