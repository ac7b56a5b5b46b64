// The items of the production checklist that concern backups. They pass by what the repository holds.
import type { BackupRepositoryInfo, VolumeBackupStatus } from "../../../contract/backups/views.ts";
import {
  type Call,
  type Output,
  type RouteName,
  routeRequest,
} from "../../../contract/calls/route-request.ts";
import { type Finding, finding, orOk, warnOfNames } from "../../../host/doctor/finding.ts";
import { PARALLEL_REQUESTS_MAX } from "../../../host/doctor/limits.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { expectOk, request } from "../../client/http.ts";
import type { MasterStatus } from "../../client/master-status.ts";
import { REPOSITORY_TIMEOUT_MS } from "../../client/volume-backups.ts";

type VolumeHealth = Pick<
  VolumeBackupStatus,
  "name" | "policy" | "failure" | "isUnused" | "drop" | "verification"
> & {
  /** The repository lists a backup of it. */
  readonly isInRepository: boolean;
};

export interface RepositoryReport {
  readonly repository: Result<BackupRepositoryInfo, string>;
  readonly volumes: Result<readonly VolumeHealth[], string>;
}

type Get = <Name extends RouteName>(...call: Call<Name>) => Promise<Output<Name>>;

export async function collectRepository(leader: string): Promise<RepositoryReport> {
  const get = async <Name extends RouteName>(...call: Call<Name>) => {
    const { path, read } = routeRequest<Name>(...call);
    return read(expectOk(await request(`http://${leader}${path}`, { timeoutMs: REPOSITORY_TIMEOUT_MS })));
  };
  const failed = (error: unknown) => err(errorMessage(error));
  const query = { masters: true };
  const repository = await get("GET /tepui/v1/backup-repository", { query }).then(ok, failed);
  if (!repository.ok) return { repository, volumes: repository };
  return { repository, volumes: await readVolumes(get, repository.value.location !== null).then(ok, failed) };
}

async function readVolumes(get: Get, hasRepository: boolean): Promise<readonly VolumeHealth[]> {
  const { volumes } = await get("GET /tepui/v1/volumes");
  const keyOf = ({ name, owner }: { name: string; owner: string }) => JSON.stringify([name, owner]);
  const statuses: VolumeBackupStatus[] = [];
  for (let at = 0; at < volumes.length; at += PARALLEL_REQUESTS_MAX) {
    const batch = volumes
      .slice(at, at + PARALLEL_REQUESTS_MAX)
      .map(({ name, owner }) => get("GET /tepui/v1/volume-backups/status", { query: { name, owner } }));
    for (const status of await Promise.all(batch)) statuses.push(status);
  }
  const list = async (query = {}) =>
    hasRepository ? (await get("GET /tepui/v1/volume-backups", { query })).backups : [];
  const listed = new Set((await list()).map(keyOf));
  // The list of all volumes has only the newest backups.
  for (const { name, owner } of statuses.filter((each) => each.newest !== null && !listed.has(keyOf(each))))
    if ((await list({ name, owner })).length > 0) listed.add(keyOf({ name, owner }));
  return statuses.map((status) => ({ ...status, isInRepository: listed.has(keyOf(status)) }));
}

type Report = RepositoryReport & { readonly statuses: readonly Pick<MasterStatus, "backup">[] };

export function checkRepository(report: Report): readonly Finding[] {
  return [...checkUploads(report), ...checkData(report), ...checkVolumes(report)];
}

function checkUploads({ repository, statuses }: Report): readonly Finding[] {
  if (!repository.ok)
    return [finding("backups", "skipped", `cannot read the backup repository: ${repository.error}`)];
  const { hasMasters, exemptsMasters, location, mastersBackedUpAt } = repository.value;
  if (exemptsMasters)
    return [finding("backups", "skipped", "the repository was set with --no-include-masters")];
  if (!hasMasters || statuses.every(({ backup }) => backup == null))
    return [
      finding(
        "backups",
        "warning",
        "the masters upload no backups, so losing their disks loses the cluster",
        {
          fix: "Set an S3 repository. If you copy the backups yourself, set it with --no-include-masters, or pass --ignore backups.",
          commands: ["tepui volume repository s3:URL --repository-password-file FILE"],
        },
      ),
    ];
  if (mastersBackedUpAt !== null)
    return [finding("backups", "ok", `the masters upload their backups to ${location}`)];
  const fix =
    "They upload within seconds of a change of the repository. If that fails, tepui state shows the error.";
  return [finding("backups", "warning", `${location} has no backup of the masters`, { fix })];
}

function checkData({ repository }: Report): readonly Finding[] {
  const { damage, check } = repository.ok ? repository.value : {};
  const fix = "See tepui volume repository.";
  if (damage)
    return [finding("backups", "failure", `the backup repository is damaged: ${damage.error}`, { fix })];
  const error = check?.error ?? null;
  return error === null
    ? []
    : [finding("backups", "warning", `the repository was not checked: ${error}`, { fix })];
}

function checkVolumes({ repository, volumes }: Report): readonly Finding[] {
  if (!volumes.ok)
    return [finding("volumes", "skipped", `cannot read the volumes' backups: ${volumes.error}`)];
  // A schedule outlasts the removal of the repository.
  const hasRepository = repository.ok && repository.value.location !== null;
  const isScheduled = ({ policy }: VolumeHealth) => hasRepository && policy?.intervalMs != null;
  const first = hasRepository ? "Run" : "Set a repository with tepui volume repository, then run";
  const warn = (
    problem: string,
    test: (volume: VolumeHealth) => boolean,
    fix = "See tepui volume backups NAME.",
  ) =>
    warnOfNames(
      "volumes",
      `volumes ${problem}`,
      volumes.value.filter(test).map(({ name }) => name),
      fix,
    );
  const findings = [
    ...warn(
      "without scheduled backups",
      (each) => !isScheduled(each) && !each.policy?.isExempt,
      `${first} tepui volume backup NAME --every 1h for each, or with --every never if it needs none.`,
    ),
    ...warn("whose last backup failed", (each) => isScheduled(each) && each.failure !== null),
    ...warn(
      "without a backup in the repository",
      (each) => isScheduled(each) && !each.isInRepository && !each.isUnused,
    ),
    ...warn("that have shrunk sharply", ({ drop }) => drop != null),
    ...warn(
      "with a backup that failed its verification",
      ({ verification }) => verification?.result?.error != null,
    ),
  ];
  return orOk(
    findings,
    "volumes",
    `all named volumes have scheduled backups or need none (${volumes.value.length})`,
  );
}
