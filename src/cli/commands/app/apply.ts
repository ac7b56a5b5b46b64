// `tepui apply`: submits the services and jobs of files as one release, and follows it.
import { Command, Option } from "commander";
import type { ReleaseResponse, ReleaseView } from "../../../contract/calls/releases.ts";
import {
  type Application,
  type ReadOptions,
  readApplication,
} from "../../../host/definitions/application.ts";
import type { SpecChange } from "../../../host/definitions/preview.ts";
import { type ReleaseOptions, sendRelease, supportsReleases } from "../../../host/definitions/releases.ts";
import type { ServicePlan } from "../../../host/definitions/service-plan.ts";
import { jobIdIn } from "../../../kernel/built-in/task-ids.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { withFiles } from "../../flags/definition-files.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { parseTimeLimit } from "../../flags/time-limit-flags.ts";
import { type CommandResult, print, printJson, printNotice } from "../../output/terminal.ts";
import { type JobPlan, prepareJobs, reportJobs, sendJobs } from "../job/apply.ts";
import {
  type ApplyFlags,
  applySettings,
  deployServices,
  NOT_DEPLOYED,
  prepareServices,
  reportServices,
  type Warnings,
} from "../service/apply.ts";
import { type Deployed, verifyServices } from "../service/verify.ts";
import { followRelease, releaseLine } from "./follow.ts";

type Flags = ApplyFlags & ReadOptions & ReleaseOptions;

/** Undefined if the files have no part of that kind. */
interface Plans {
  readonly services: (ServicePlan & Warnings) | undefined;
  readonly jobs: JobPlan | undefined;
}

interface Applied extends Plans {
  readonly deployed: Deployed;
  readonly release?: ReleaseView;
  /** An earlier command has started the release, and this one has only followed it. */
  readonly isJoined?: boolean;
}

export function applyCommand(): Command {
  const command = new Command("apply").description(
    "release the services and jobs defined in JSON or YAML files; the jobs change once the services are deployed",
  );
  // Plain options, because an environment variable must not rename an application or let it expire.
  withFiles(command)
    .option("--name <name>", "deploy a copy under this name, with its own services, jobs and volumes")
    .addOption(
      new Option(
        "--expire-after <time>",
        "remove a new application and its volumes this long after its last apply, such as 3d",
      ).argParser(parseTimeLimit),
    );
  return withNamespace(withSettings(command, applySettings)).action(apply);
}

async function apply(files: readonly string[], flags: Flags): Promise<void> {
  const application = await readApplication(files, flags);
  const { items, jobs } = application;
  const client = await createServicesClient(flags);
  const isRelease = await supportsReleases(client, flags);
  const plans = {
    services: items.length === 0 ? undefined : await prepareServices(client, items, flags),
    jobs: jobs.length === 0 ? undefined : await prepareJobs(client, jobs, flags),
  };
  const applied = isRelease
    ? await release(client, application, plans, flags)
    : await applyOneByOne(client, plans, flags);
  const json = await report(client, applied, flags);
  if (applied.services !== undefined) await verifyServices(client, applied.services, applied.deployed, flags);
  if (flags.json === true) printJson(json);
}

async function release(
  client: ServicesClient,
  application: Application,
  plans: Plans,
  flags: Flags,
): Promise<Applied> {
  const response = await sendRelease(client, application, flags).catch((error: unknown) => {
    // A viewer may preview a file, but may not use the route.
    if (flags.dryRun === true && error instanceof AccessDeniedError) return undefined;
    throw error;
  });
  for (const name of response?.reusedVolumes ?? [])
    printNotice(`the named volume ${name} exists already, so the copy starts with its data`);
  const planned = response === undefined ? plans : withChangesOf(response, plans);
  if (response?.release === undefined) return { ...planned, deployed: NOT_DEPLOYED };
  const { deployment } = response.release;
  const { canaries, release } = await followRelease(client, response.release, flags);
  const deployments = response.changes.length > 0 && deployment !== undefined ? [deployment] : [];
  const isJoined = response.changes.length === 0 && response.release.status !== "finished";
  return { ...planned, deployed: { deployments, canaries }, release, isJoined };
}

/** Only the server knows that a part takes a newer value of a secret, and which parts `--prune` spares. */
function withChangesOf({ changes }: ReleaseResponse, { services, jobs }: Plans): Plans {
  const merged = (part: string, local: readonly SpecChange[]) => {
    const byId = new Map(local.map((change) => [change.id, change]));
    return changes
      .filter((change) => change.part === part)
      .map(({ id, kind, fields }) => ({ id: part === "job" ? jobIdIn(id) : id, kind, fields }))
      .map((change) => byId.get(change.id) ?? change);
  };
  return {
    services: services && {
      ...services,
      preview: { ...services.preview, changes: merged("service", services.preview.changes) },
    },
    jobs: jobs && { ...jobs, changes: merged("job", jobs.changes) },
  };
}

/** The server records no release until an upgrade is finalized. */
async function applyOneByOne(client: ServicesClient, plans: Plans, flags: Flags): Promise<Applied> {
  if (flags.dryRun === true) return { ...plans, deployed: NOT_DEPLOYED };
  const deployed = plans.services && (await deployServices(client, plans.services, flags));
  if (plans.jobs !== undefined) await sendJobs(client, plans.jobs, flags);
  return { ...plans, deployed: deployed ?? NOT_DEPLOYED };
}

/** Prints the result before the sites are checked, because it holds even if one is not served. @returns that of `--json` */
async function report(client: ServicesClient, applied: Applied, flags: Flags): Promise<object> {
  const { services, jobs, deployed, release, isJoined = false } = applied;
  const isPending = release !== undefined && release.status !== "finished";
  const results = new Map<string, CommandResult>();
  if (services !== undefined)
    results.set("services", await reportServices(client, services, deployed, flags));
  if (jobs !== undefined) results.set("jobs", await reportJobs(client, jobs, flags, isPending));
  const json: Record<string, object | undefined> = { release };
  for (const [kind, result] of results) {
    json[kind] = result.json;
    if (flags.json === true || result.lines.length === 0 || (isJoined && !isPending)) continue;
    print(results.size === 1 ? result.lines : [`${kind}:`, ...result.lines.map((line) => `  ${line}`)]);
  }
  const isChanged = (services?.preview.changes.length ?? 0) + (jobs?.changes.length ?? 0) > 0;
  if (release !== undefined && (isChanged || isJoined) && flags.json !== true && flags.detach !== true)
    print(releaseLine(release));
  return json;
}
