// `tepui agents invite`: creates the invitation with which a new agent joins the cluster.

import { INVITED_AGENTS } from "../../../access/principal.ts";
import type { DomainInfo } from "../../../contract/types.ts";
import { certificateDigest } from "../../../host/tls/certificates.ts";
import { formatInvitation } from "../../../host/tls/invitation.ts";
import {
  callLeader,
  clusterTarget,
  fetchAnyStatus,
  findLeader,
  operatorQuery,
  sendToLeader,
} from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { print, printJson } from "../../output/terminal.ts";
import { cloudInitSettings, hoursSetting, userDataFor } from "../install/cloud-settings.ts";

const HOUR_SECONDS = 3_600;

export type InviteFlags = FlagsOf<typeof inviteSettings>;

export const inviteSettings = [
  hoursSetting,
  ...cloudInitSettings,
  ...operatorSettings,
] as const satisfies readonly Setting[];

export async function invite(flags: InviteFlags): Promise<void> {
  const toUserData = userDataFor(flags);
  const target = clusterTarget(flags);
  const authority = certificateDigest(await sendToLeader(target, "GET", "/tepui/v1/authority"));
  const body = { principal: INVITED_AGENTS, role: "agent", seconds: flags.hours * HOUR_SECONDS };
  const { token } = await callLeader(target, "POST /tepui/v1/tokens", { body });
  const { members } = await fetchAnyStatus([await findLeader(target)]);
  const masters = members.flatMap(({ apiAddress }) => apiAddress || []);
  const invitation = formatInvitation({ masters, authority, token, region: await mastersRegion(flags) });
  const userData = await toUserData(masters, { invitation });
  if (flags.json === true) printJson({ invitation, hours: flags.hours, userData });
  else print(userData?.trimEnd().split("\n") ?? `echo ${invitation} | sudo tepui join -`);
}

async function mastersRegion(flags: OperatorFlags): Promise<string | undefined> {
  const response = (await operatorQuery({ type: "GET_MASTER" }, clusterTarget(flags))) as {
    readonly get_master: { readonly master_info?: { readonly domain?: DomainInfo } };
  };
  return response.get_master.master_info?.domain?.fault_domain?.region.name;
}
