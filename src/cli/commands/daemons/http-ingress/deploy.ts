// `tepui ingress --http`: deploys the HTTP ingress, or changes the settings that the command names.

import { randomBytes } from "node:crypto";
import { LETS_ENCRYPT } from "../../../../frameworks/services/ingress/http/acme.ts";
import {
  HTTP_INGRESS_ID,
  type IngressSettings,
  ingressSettingsOf,
  PROXY_KEY_SECRET,
} from "../../../../frameworks/services/ingress/http/proxy-spec.ts";
import { ingressPod } from "../../../../frameworks/services/ingress/traefik/pod.ts";
import { secretNameOf } from "../../../../frameworks/shared/tasks/secrets.ts";
import { fetchCurrentDefinitions } from "../../../../host/definitions/preview.ts";
import type { PodStatusView } from "../../../../host/definitions/service-types.ts";
import { launcherCommand } from "../../../../host/launcher.ts";
import { buildVersion } from "../../../../host/version.ts";
import { RejectedError } from "../../../client/http.ts";
import { clusterTarget, queryLeader } from "../../../client/masters.ts";
import { createServicesClient, type ServicesClient } from "../../../client/services.ts";
import { printNotice } from "../../../output/terminal.ts";
import { applyItems } from "../../service/apply.ts";
import { awaitAccount } from "../../service/certificates.ts";
import { type DeployFlags, listSecrets, operatorOf, provideCredentials } from "../ingress-deploy.ts";
import type { HttpFlags } from "./flags.ts";

const IDENTITY = { principal: "tepui-http-ingress", secret: "http-ingress/token" };

/** @param named the settings on the command line */
export async function deployHttpIngress(
  flags: DeployFlags & { readonly newAcmeKey?: boolean },
  named: HttpFlags & IngressSettings,
): Promise<void> {
  const client = await createServicesClient(flags);
  const { desired } = await fetchCurrentDefinitions(client);
  const stored = ingressSettingsOf(desired);
  if (stored === undefined && desired.specs.has(HTTP_INGRESS_ID))
    throw new RejectedError(`another service has the name ${HTTP_INGRESS_ID}; rename it first`);
  const settings = mergedSettings(stored, named);
  if (flags.newAcmeKey === true && settings.acme === undefined)
    throw new RejectedError("--new-acme-key needs --acme EMAIL");
  const secrets = await listSecrets(client);
  if (named.certificate && !secrets.includes(secretNameOf(named.certificate)))
    throw new RejectedError(`the secret ${named.certificate} does not exist`);
  // Refuse an unknown hostname, because a typo would remove the proxy to which a DNS record leads.
  const hostnames = await fetchHostnames(flags);
  const unknown = named.agents?.split(",").find((name) => name !== "" && !hostnames.includes(name));
  if (unknown !== undefined)
    throw new RejectedError(`no agent has the hostname ${unknown}; see tepui agents`);
  // Reuse the existing token, so that it is also valid after a restore.
  const reused = secrets.includes(IDENTITY.secret) ? stored?.tokenId : undefined;
  const credentials = await provideCredentials(client, flags, IDENTITY, reused);
  if (!secrets.includes(PROXY_KEY_SECRET))
    await client.send("PUT", `/v2/secrets/${PROXY_KEY_SECRET}`, { value: randomBytes(32).toString("hex") });
  const body = ingressPod(
    { ...settings, release: buildVersion(), tokenId: credentials.tokenId },
    { ...credentials, argv: [...launcherCommand(), "ingress", "--supervise-traefik", ...credentials.args] },
  );
  await applyItems([{ kind: "pod", place: "ingress", body: { ...body } }], { ...flags, dropVolumes: true });
  await credentials.revokeOthers();
  if (flags.newAcmeKey === true) await client.send("POST", "/v2/ingress/account/key");
  await reportAgents(client, settings);
  if (settings.acme !== undefined) await awaitAccount(client, flags.newAcmeKey === true);
  if (settings.acme === undefined && settings.certificate === undefined)
    printNotice("without --acme EMAIL, each service needs a certificate of its own");
}

function mergedSettings(stored: IngressSettings | undefined, named: IngressSettings): IngressSettings {
  const entries = Object.entries({ ...stored, ...named }).filter(([, value]) => value);
  const settings: IngressSettings = Object.fromEntries(entries);
  if (settings.acme !== undefined) return { acmeDirectory: LETS_ENCRYPT, ...settings };
  if (named.acmeDirectory || named.acmeCa)
    throw new RejectedError("--acme-directory and --acme-ca need --acme EMAIL");
  return settings;
}

async function fetchHostnames(flags: DeployFlags): Promise<readonly string[]> {
  const { slaves } = (await queryLeader("/slaves", clusterTarget(operatorOf(flags)))) as {
    readonly slaves: readonly { readonly hostname: string }[];
  };
  return slaves.map(({ hostname }) => hostname);
}

/** A service for every agent skips those without room, but a DNS record may lead there. */
async function reportAgents(client: ServicesClient, { agents }: IngressSettings): Promise<void> {
  const { instances = [] } = await client.get<PodStatusView>(`/v2/pods${HTTP_INGRESS_ID}::status`);
  const hosts = [...new Set(instances.flatMap(({ agentHostname }) => agentHostname ?? []))].sort();
  const missing = agents?.split(",").find((name) => !hosts.includes(name));
  if (missing !== undefined)
    throw new RejectedError(
      `${missing} has no proxy; check with tepui agents that it is active and has room`,
    );
  printNotice(`point your DNS records at ${hosts.join(", ")}`);
}
