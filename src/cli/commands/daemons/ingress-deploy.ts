// `tepui ingress --everywhere`: deploys the ingress as a service with one instance on every agent. On a secured cluster the
// instances authenticate with a read-only token, which the definition refers to as a secret.

import { knownMasters } from "../../../contract/known-masters.ts";
import { EVERY_AGENT_LABEL } from "../../../frameworks/services/core/settings/labels.ts";
import { INGRESS_STOP_SECONDS } from "../../../frameworks/services/ingress/limits.ts";
import { launcherCommand } from "../../../host/launcher.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { request } from "../../client/http.ts";
import { INGRESS_HEALTH_CHECK, INGRESS_ID } from "../../client/ingress.ts";
import { clusterTarget, queryLeader, sendToLeader } from "../../client/masters.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import type { OperatorFlags, ServiceFlags } from "../../flags/client-settings.ts";
import { applyItems } from "../service/apply.ts";

const PRINCIPAL = "tepui-ingress";
const SECRET = "ingress/token";
/** A secret can be replaced without restarting the tasks. */
const CA_SECRET = "ingress/ca";
/** Holds the token's ID, so that a new token restarts the instances. */
const TOKEN_LABEL = "TEPUI_INGRESS_TOKEN_ID";
const TOKENS_PATH = "/tepui/v1/tokens";
const LEADER_TIMEOUT_SECONDS = 10;

interface EverywhereFlags extends ServiceFlags {
  readonly listen: string;
}

export async function deployIngress(flags: EverywhereFlags): Promise<void> {
  const { listen, master, services } = flags;
  const client = await createServicesClient(flags);
  const operator = { master, timeout: LEADER_TIMEOUT_SECONDS };
  const tokenId = (await isSecured(flags)) ? await storeNewToken(client, operator) : undefined;
  const ca = trustFromEnvironment()?.ca;
  // Only an ingress that knows the masters can follow their CA.
  const isCaSecret = ca !== undefined && tokenId !== undefined && services === undefined;
  if (isCaSecret) await client.send("PUT", `/v2/secrets/${CA_SECRET}`, { value: String(ca) });
  const addressArgs =
    services === undefined
      ? ["--master", knownMasters(master).addresses.join(",")]
      : ["--services", services.join(",")];
  const body = {
    id: INGRESS_ID,
    args: [...launcherCommand(), "ingress", "--listen", listen, ...addressArgs],
    cpus: 0.1,
    mem: 128,
    healthChecks: [INGRESS_HEALTH_CHECK],
    taskKillGracePeriodSeconds: INGRESS_STOP_SECONDS + 1,
    labels: { [EVERY_AGENT_LABEL]: "true", ...(tokenId === undefined ? {} : { [TOKEN_LABEL]: tokenId }) },
    env: {
      ...(ca === undefined ? {} : { TEPUI_CA: isCaSecret ? { secret: "ca" } : String(ca) }),
      ...(tokenId === undefined ? {} : { TEPUI_TOKEN: { secret: "token" } }),
    },
    ...(tokenId === undefined
      ? {}
      : { secrets: { token: { source: SECRET }, ...(isCaSecret && { ca: { source: CA_SECRET } }) } }),
  };
  await applyItems([{ kind: "app", place: "ingress", body }], flags);
  if (tokenId !== undefined) await revokeTokensExcept(tokenId, operator);
}

/** Gives the CAs to the ingress tasks that start from now on. Running ones get them from the masters. */
export async function updateIngressCa(flags: ServiceFlags, ca: string): Promise<void> {
  const client = await createServicesClient(flags);
  const { secrets } = await client.get<{ readonly secrets: readonly { readonly name: string }[] }>(
    "/v2/secrets",
  );
  if (secrets.some(({ name }) => name === CA_SECRET))
    await client.send("PUT", `/v2/secrets/${CA_SECRET}`, { value: ca });
}

/** Whether the cluster rejects a client without a credential. */
async function isSecured({ master, services }: ServiceFlags): Promise<boolean> {
  // Any probe from this process would present the client certificate, so assume that the cluster is secured.
  if (trustFromEnvironment()?.cert !== undefined) return true;
  const paths =
    services?.map((address) => `${address}/v2/apps`) ??
    knownMasters(master).addresses.map((address) => `${address}/tepui/v1/status`);
  const responses = await Promise.all(
    paths.map((path) => request(`http://${path}`, { credentials: {} }).catch(() => null)),
  );
  return responses.some((response) => response?.status === 401);
}

/** @returns the token's id */
async function storeNewToken(client: ServicesClient, flags: OperatorFlags): Promise<string> {
  const body = { principal: PRINCIPAL, role: "viewer", seconds: null };
  const response = await sendToLeader(clusterTarget(flags), "POST", TOKENS_PATH, body).catch(
    (error: unknown) => {
      throw new Error(
        `cannot create a token for the ingress (requires the admin role): ${errorMessage(error)}`,
      );
    },
  );
  const { id, token } = JSON.parse(response) as { readonly id: string; readonly token: string };
  try {
    await client.send("PUT", `/v2/secrets/${SECRET}`, { value: token });
  } catch (error) {
    await revoke(id, flags);
    throw error;
  }
  return id;
}

async function revokeTokensExcept(current: string, flags: OperatorFlags): Promise<void> {
  const { tokens } = (await queryLeader(TOKENS_PATH, clusterTarget(flags))) as {
    readonly tokens: readonly { readonly id: string; readonly principal: string }[];
  };
  for (const { id, principal } of tokens)
    if (principal === PRINCIPAL && id !== current) await revoke(id, flags);
}

async function revoke(id: string, flags: OperatorFlags): Promise<void> {
  await sendToLeader(clusterTarget(flags), "DELETE", `${TOKENS_PATH}?${new URLSearchParams({ id })}`);
}
