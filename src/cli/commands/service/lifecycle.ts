// `tepui service scale`, `restart`, `promote` and `rm`, and the flags of `rollback`.

import type { Command } from "commander";
import type { DeploymentResult } from "../../../frameworks/services/api/responses.ts";
import { hasMembersLabel } from "../../../frameworks/services/definitions/members.ts";
import type { AppDefinition } from "../../../frameworks/services/definitions/types.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { fetchCurrentDefinitions } from "../../../host/definitions/preview.ts";
import { conflictQuery, sendPod } from "../../../host/definitions/service-plan.ts";
import type { DeploymentView, PodView } from "../../../host/definitions/service-types.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { RejectedError } from "../../client/http.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { yesSetting } from "../../output/confirm.ts";
import { printNotice } from "../../output/terminal.ts";
import { fetchCanariesOf } from "./canaries.ts";
import {
  type FollowFlags,
  finishDeployment,
  followDeployment,
  followSettings,
  forceSetting,
  pausedCanaries,
  reportDeployment,
  waitUntilStopped,
} from "./follow-deployment.ts";
import { changeMember, type MemberFlags, memberSetting } from "./members.ts";
import { serviceNotFound } from "./not-found.ts";
import { undefinedIfNotFound } from "./progress.ts";
import { rollback } from "./rollback.ts";
import { confirmGroupVolumes, namedVolumeNotices, reportRetainedVolumes } from "./volumes.ts";

const INSTANCES_MAX = 1_000_000;
const NAME_HELP = "service name, such as shop/web";
const settings: readonly Setting[] = [...followSettings, ...serviceSettings, jsonSetting];

export function addLifecycleCommands(parent: Command): void {
  withSettings(parent.command("scale"), settings)
    .description("change the number of instances")
    .argument("<name>", NAME_HELP)
    .argument("<instances>", "new instance count", wholeNumber(0, INSTANCES_MAX))
    .action(scale);
  withSettings(parent.command("restart"), [
    { flags: "--pull", description: "use the image that the tag points to now" },
    { ...memberSetting, description: "restart only this member; with --force, even below the minimum" },
    ...settings,
  ])
    .description("replace all instances in a rolling restart")
    .argument("<name>", NAME_HELP)
    .action(restart);
  withSettings(
    parent
      .command("promote")
      .description("continue an update that has paused with canaries")
      .argument("<name>", NAME_HELP)
      .option("--force", "promote the canaries even if they are not healthy")
      .action(promote),
    settings.filter((each) => each !== forceSetting),
  );
  withSettings(parent.command("rollback"), [
    { flags: "--to <version>", description: "roll back to this version, as listed by tepui service show" },
    { flags: "--deployment", description: "roll back all services of its deployment in progress" },
    ...settings,
  ])
    .description("roll back to the last version that was fully healthy")
    .argument("<name>", NAME_HELP)
    .action(rollback);
  withSettings(
    parent
      .command("rm")
      .description("delete services, or a group with all its services; persistent and named volumes are kept")
      .option(
        "--volumes",
        "also delete their persistent volumes and the data on them, for a group after asking; only tepui volume rm deletes named volumes",
      )
      .argument("<name...>", NAME_HELP)
      .action(removeAll),
    [yesSetting, ...settings.filter(({ flags }) => !flags.startsWith("--rollback"))],
  );
}

async function promote(name: string, flags: FollowFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const path = `/v2/canaries${id}/promote?force=${flags.force === true}` as const;
  const deployed = await undefinedIfNotFound(client.send("POST", path));
  if (deployed === undefined) throw await serviceNotFound(client, id);
  reportDeployment(deployed, flags, [`${id} is promoted`], await followDeployment(client, deployed, flags));
}

async function scale(name: string, instances: number, flags: FollowFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const query = conflictQuery(flags);
  const found = await undefinedIfNotFound(client.get<{ readonly app: AppDefinition }>(`/v2/apps${id}`));
  if (found?.app.autoscaling !== undefined && instances > 0)
    printNotice(`${id} is autoscaled, so the count will change again; see tepui service update --help`);
  if (hasMembersLabel(found?.app.labels) && instances > 0 && instances < (found?.app.instances ?? 0))
    printNotice(
      `the members above ${instances} stop and keep their volumes; the database may still list them as its members`,
    );
  const deployed =
    found !== undefined
      ? await client.send<DeploymentResult>("PUT", `/v2/apps${id}?${query}`, { instances })
      : await scalePod(client, id, instances, query);
  // Scaling applies to the stable version, so it does not wait for canaries to become healthy.
  const canaries = await followDeployment(client, { ...deployed, service: id }, flags, async (view) => {
    const own = await fetchCanariesOf(client, id);
    if (own === undefined) return await pausedCanaries(client, view);
    return own.stableHealthy === instances ? [own] : [];
  });
  reportDeployment(deployed, flags, [`${id} is scaled to ${formatCount(instances, "instance")}`], canaries);
}

async function scalePod(
  client: ServicesClient,
  id: string,
  instances: number,
  query: string,
): Promise<DeploymentResult> {
  const pod = await undefinedIfNotFound(client.get<PodView>(`/v2/pods${id}`));
  if (pod === undefined) throw await serviceNotFound(client, id);
  if ("autoscaling" in pod)
    throw new RejectedError(`${id} is autoscaled; change its autoscaling with tepui service apply`);
  return await sendPod(client, { ...pod, scaling: { kind: "fixed", instances } }, query);
}

async function restart(
  name: string,
  flags: FollowFlags & MemberFlags & { readonly pull?: boolean },
): Promise<void> {
  if (flags.member !== undefined && (flags.pull === true || flags.rollbackAfter !== undefined))
    throw new RejectedError(
      "--member keeps the version, so it cannot be used with --pull or --rollback-after",
    );
  if (flags.member !== undefined) return await changeMember(name, "restart", flags);
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const path = `/v2/apps${id}/restart?${conflictQuery(flags)}${flags.pull === true ? "&pull=true" : ""}`;
  const restartsStable = flags.pull !== true && (await fetchCanariesOf(client, id)) !== undefined;
  const deployed = await undefinedIfNotFound(client.send<DeploymentResult>("POST", path));
  const untilReplaced = async (view: DeploymentView) => {
    const paused = await pausedCanaries(client, view);
    return paused.some(({ service, outdated }) => service === id && outdated) ? [] : paused;
  };
  const change = { id, done: "restarted", endsAt: restartsStable ? untilReplaced : undefined };
  if (deployed !== undefined) return await finishDeployment(client, deployed, flags, change);
  if ((await undefinedIfNotFound(client.get(`/v2/pods${id}`))) === undefined)
    throw await serviceNotFound(client, id);
  throw new RejectedError(
    "pods cannot be restarted; stop individual instances with tepui stop and they will be replaced",
  );
}

async function removeAll(
  names: readonly string[],
  flags: FollowFlags & { readonly volumes?: boolean; readonly yes?: boolean },
): Promise<void> {
  const client = await createServicesClient(flags);
  const keepVolumes = flags.volumes !== true;
  const ids = names.map((name) => absolutePath(name));
  if (!keepVolumes) await confirmGroupVolumes(client, ids, flags);
  // Only the notices need the definitions, so a failed read must not prevent the deletion.
  const before = await fetchCurrentDefinitions(client).catch(() => undefined);
  for (const id of ids) {
    const query = `${conflictQuery(flags)}&keepVolumes=${keepVolumes}`;
    const deployed =
      (await undefinedIfNotFound(client.send<DeploymentResult>("DELETE", `/v2/apps${id}?${query}`))) ??
      (await undefinedIfNotFound(removePod(client, id, query))) ??
      (await undefinedIfNotFound(client.send<DeploymentResult>("DELETE", `/v2/groups${id}?${query}`)));
    if (deployed === undefined) throw await serviceNotFound(client, id);
    if (flags.detach !== true) await waitUntilStopped(client, deployed, flags);
    reportDeployment(deployed, flags, [`${id} is deleted`]);
    if (keepVolumes) await reportRetainedVolumes(client, [id]);
  }
  if (before !== undefined) for (const notice of namedVolumeNotices(before.desired, ids)) printNotice(notice);
}

/** The response is empty, so there is no deployment id to wait for. */
async function removePod(client: ServicesClient, id: string, query: string): Promise<DeploymentResult> {
  const { version } = await client.get<PodView>(`/v2/pods${id}`);
  await client.send("DELETE", `/v2/pods${id}?${query}`);
  return { deploymentId: "", version };
}
