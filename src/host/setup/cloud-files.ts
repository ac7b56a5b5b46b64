// Generates the `cloud-init` directory of `tepui setup`: user data, an invitation and a Heat template.
import { INVITED_AGENTS } from "../../access/principal.ts";
import { issueCertificate, type KeyPair } from "../../http/ca.ts";
import { formatAddress, ipVersionOf } from "../../kernel/address.ts";
import { certificateDigest } from "../tls/certificates.ts";
import { formatInvitation } from "../tls/invitation.ts";
import type { InstallOptions } from "./boot-script.ts";
import { AGENT_USER_DATA, heatTemplate, masterUserDataFile } from "./heat-template.ts";
import type { ClusterPlan, Files, Machine } from "./machines.ts";
import { userData } from "./user-data.ts";

export interface CloudOptions {
  readonly install: InstallOptions;
  /** The invitation's lifetime. */
  readonly hours: number;
  /** Reads a master's directory, whose settings the operator may have edited. */
  readFiles(master: Machine): Promise<Files>;
}

export async function cloudFiles(
  plan: ClusterPlan,
  ca: KeyPair,
  { install, hours, readFiles }: CloudOptions,
  nowMs: number,
): Promise<Files> {
  const masters = plan.masters.map(({ address }) => formatAddress(address));
  const subject = { name: INVITED_AGENTS, role: "agent", hosts: [], days: hours / 24 };
  const credential = await issueCertificate(ca, subject, nowMs);
  const authority = certificateDigest(ca.cert);
  const invitation = formatInvitation({ masters, authority, region: plan.region, ...credential });
  const masterFile = async (machine: Machine) => {
    const { host } = machine.address;
    const port = plan.agents.find(({ address }) => address.host === host)?.address.port;
    const agent = port !== undefined && {
      agent: { invitation, port, ...(ipVersionOf(host) !== null && { ip: host }) },
    };
    // The package has its own units.
    const files = Object.entries(await readFiles(machine)).filter(([name]) => !name.endsWith(".service"));
    return [
      masterUserDataFile(machine),
      userData({ masters, install, masterFiles: Object.fromEntries(files), ...agent }),
    ];
  };
  return {
    ...Object.fromEntries(await Promise.all(plan.masters.map(masterFile))),
    [AGENT_USER_DATA]: userData({ masters, install, agent: { invitation } }),
    "heat.yaml": heatTemplate(plan),
    invitation: `${invitation}\n`,
    // For `tepui certificates revoke`. A later run must not overwrite it, because the invitation stays valid.
    [`invitation-${new Date(nowMs).toISOString().replace(/[-:.]/g, "")}.pem`]: credential.cert,
  };
}
