// `tepui pool invite` and `tepui pool token`: create the credentials of a pool.

import { parseInvitation } from "../../../host/tls/invitation.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { printNotice, printResult } from "../../output/terminal.ts";
import { cloudInitSettings, userDataFor } from "../install/cloud-settings.ts";

type InviteFlags = FlagsOf<typeof inviteSettings> & OperatorFlags;

export const inviteSettings = [
  {
    flags: "--address <host:port,...>",
    description:
      "DNS names or addresses that will also lead to future masters, such as that of a load balancer",
    variable: "TEPUI_POOL_ADDRESS",
    separator: ",",
  },
  ...cloudInitSettings,
] as const satisfies readonly Setting[];

export async function invite(name: string, flags: InviteFlags): Promise<void> {
  const toUserData = userDataFor(flags);
  const input = { params: { name }, body: { masters: flags.address } };
  const { id, invitation } = await callLeader(
    clusterTarget(flags),
    "POST /tepui/v1/pools/{name}/invitations",
    input,
  );
  const userData = await toUserData(parseInvitation(invitation).masters, { invitation });
  printCredential({ id, invitation, userData }, userData ?? invitation, flags);
}

export async function createToken(name: string, flags: OperatorFlags): Promise<void> {
  const created = await callLeader(clusterTarget(flags), "POST /tepui/v1/pools/{name}/tokens", {
    params: { name },
  });
  printCredential(created, created.token, flags);
}

function printCredential<T extends { readonly id: string }>(
  created: T,
  text: string,
  flags: OperatorFlags,
): void {
  printResult(flags, created, text.trimEnd().split("\n"));
  printNotice(`It is valid until you run: tepui tokens revoke ${created.id}`);
}
