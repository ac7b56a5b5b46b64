// `tepui service restart --member` and `tepui service replace`, and the table of members in `tepui service show`.
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { ServiceMember } from "../../../frameworks/services/api/responses.ts";
import { MEMBERS_MAX } from "../../../frameworks/services/core/limits.ts";
import { hasMembers } from "../../../frameworks/services/core/run-spec.ts";
import { hasMembersLabel } from "../../../frameworks/services/definitions/members.ts";
import type { RunSpec } from "../../../frameworks/services/model.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { networkNamesOf } from "../../../frameworks/shared/placement/networks.ts";
import type { AppView } from "../../../host/definitions/service-types.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printJson, printNotice } from "../../output/terminal.ts";
import { fetchCausesLine } from "../explain/diagnosis.ts";

const POLL_MS = 300;
const POLLS_PER_REASON = 10;
/** After so many launches, the member counts as failing. */
const LAUNCHES_MAX = 3;

export const memberSetting: Setting = {
  flags: "--member <n>",
  description: "number of the member",
  parse: wholeNumber(1, MEMBERS_MAX),
};

export interface MemberFlags extends ServiceFlags {
  readonly member?: number;
  readonly instance?: string;
  readonly force?: boolean;
  readonly detach?: boolean;
}

export function addReplace(parent: Command): void {
  withSettings(parent.command("replace"), [
    memberSetting,
    {
      flags: "--instance <id>",
      description: "instance with persistent volumes, in a service without members",
    },
    { flags: "--force", description: "replace the member even if it runs, or if no other member is ready" },
    { flags: "-d, --detach", description: "return without waiting until the member is ready" },
    ...serviceSettings,
    jsonSetting,
  ])
    .description(
      "start a member whose disk is gone with empty volumes; the old ones are kept under other names",
    )
    .argument("<name>", "service name, such as shop/db")
    .action((name: string, flags: MemberFlags, command: Command) => {
      if ((flags.member === undefined) === (flags.instance === undefined))
        command.error("error: pass either --member or --instance");
      return flags.member === undefined ? replaceInstance(name, flags) : changeMember(name, "replace", flags);
    });
}

async function replaceInstance(name: string, flags: MemberFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const instance = encodeURIComponent(flags.instance ?? "");
  const path = `/v2/volumes${absolutePath(name)}/${instance}/replace?force=${flags.force === true}` as const;
  const response = await client.send("POST", path);
  if (flags.json === true) printJson(response);
  else print(`${flags.instance} is being replaced. Its volumes are retained; see tepui service volumes`);
}

export async function changeMember(
  name: string,
  action: "restart" | "replace",
  flags: MemberFlags,
): Promise<void> {
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const path = `/v2/members${id}/${flags.member}/${action}?force=${flags.force === true}` as const;
  const { member: before } = await client.send("POST", path);
  for (const volume of action === "replace" ? before.volumes : [])
    printNotice(`the former volume ${volume} is kept as ${volume}-replaced-N; see tepui volume ls`);
  const member = flags.detach === true ? before : await waitUntilReady(client, id, before, flags);
  if (flags.json === true) printJson({ member });
  else if (flags.detach !== true)
    print(
      `${member.name} is ${action === "replace" ? "replaced" : "restarted"}, and ready on ${member.agentName ?? member.host}`,
    );
}

async function waitUntilReady(
  client: ServicesClient,
  id: string,
  before: ServiceMember,
  { master }: ServiceFlags,
): Promise<ServiceMember> {
  const launches = new Set<string>();
  let printed: string | undefined;
  for (let polls = 1; ; polls++) {
    const member = (await fetchMembers(client, id)).find(({ number }) => number === before.number);
    if (member === undefined) throw new Error(`${before.name} was removed from ${id}`);
    if (member.taskId !== null && member.taskId !== before.taskId) {
      if (member.isReady && member.state === "existing") return member;
      launches.add(member.taskId);
    }
    const isFailing = launches.size > LAUNCHES_MAX;
    const reason =
      isFailing || polls % POLLS_PER_REASON === 0 ? await fetchCausesLine(master, "service", id) : printed;
    if (isFailing)
      throw new Error(
        `${member.name} has failed ${LAUNCHES_MAX} times, and is started again. ${reason ?? ""}`,
      );
    if (reason && reason !== printed) printNotice(reason);
    printed = reason;
    await sleep(POLL_MS);
  }
}

async function fetchMembers(client: ServicesClient, id: string): Promise<readonly ServiceMember[]> {
  return (await client.get(`/v2/members${id}`)).members;
}

export async function memberLines(client: ServicesClient, { id, labels }: AppView): Promise<readonly Line[]> {
  const rows = (hasMembersLabel(labels) ? await fetchMembers(client, id) : []).map(
    ({ name, host, agentName, isReady, state, volumes, taskId }) => [
      name,
      agentName ?? host ?? "",
      `${isReady ? "ready" : taskId === null ? "waiting" : "not ready"}${state === "existing" ? "" : `, ${state}`}`,
      volumes.join(", "),
      taskId ?? "",
    ],
  );
  return rows.length === 0 ? [] : ["", ...table(["MEMBER", "AGENT", "STATE", "VOLUMES", "TASK"], rows)];
}

export function warnOfNamelessMembers(spec: RunSpec): void {
  const { id, networks } = spec.definition;
  if (hasMembers(spec) && networkNamesOf(networks).length === 0)
    printNotice(
      `Warning: the names of the members of ${id} do not resolve, because it is not on the network cluster`,
    );
}
