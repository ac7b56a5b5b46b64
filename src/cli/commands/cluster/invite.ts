// `tepui agents invite`: creates the invitation with which a new agent joins the cluster.

import { formatInvitation } from "../../../host/tls/invitation.ts";
import { certificateDigest } from "../../../host/tls/join.ts";
import { expectOk, request, requestJson } from "../../client/http.ts";
import { clusterTarget, fetchAnyStatus, findLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Setting, wholeNumber } from "../../flags/settings.ts";
import { print, printJson } from "../../output/terminal.ts";

const HOURS_MAX = 24 * 30;
const HOUR_SECONDS = 3_600;

export interface InviteFlags extends OperatorFlags {
  readonly hours: number;
}

export const inviteSettings: readonly Setting[] = [
  {
    flags: "--hours <number>",
    description: "how long the invitation is valid; agents that have already joined are not affected",
    default: 24,
    parse: wholeNumber(1, HOURS_MAX),
  },
  ...operatorSettings,
];

export async function invite(flags: InviteFlags): Promise<void> {
  const leader = await findLeader(clusterTarget(flags));
  const authority = certificateDigest(expectOk(await request(`http://${leader}/tepui/v1/authority`)));
  const tokenRequest = { principal: "invited-agents", role: "agent", seconds: flags.hours * HOUR_SECONDS };
  const { token } = (await requestJson(`http://${leader}/tepui/v1/tokens`, { body: tokenRequest })) as {
    readonly token: string;
  };
  const { members } = await fetchAnyStatus([leader]);
  const masters = members.flatMap(({ apiAddress }) => apiAddress || []);
  const invitation = formatInvitation({ masters, authority, token });
  if (flags.json === true) printJson({ invitation, hours: flags.hours });
  else print(`tepui agent --listen 0.0.0.0 --join ${invitation}`);
}
