// `tepui ingress --everywhere`: deploys the ingress as a service with one instance on every agent. On a secured cluster the
// instances authenticate with a read-only token, which the definition refers to as a secret.

import { knownMasters } from "../../../contract/known-masters.ts";
import { EVERY_AGENT_LABEL } from "../../../frameworks/services/core/settings/labels.ts";
import type { EnvVars } from "../../../frameworks/services/definitions/types.ts";
import { isOwnTraefik } from "../../../frameworks/services/ingress/http/proxy-spec.ts";
import { INGRESS_STOP_SECONDS } from "../../../frameworks/services/ingress/limits.ts";
import type { Secrets } from "../../../frameworks/shared/definitions/types.ts";
import { INGRESS_CA_SECRET } from "../../../frameworks/shared/tasks/secrets.ts";
import { fetchCurrentDefinitions } from "../../../host/definitions/preview.ts";
import { launcherCommand } from "../../../host/launcher.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { request } from "../../client/http.ts";
import { INGRESS_HEALTH_CHECK, INGRESS_ID } from "../../client/ingress.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import type { OperatorFlags, ServiceFlags } from "../../flags/client-settings.ts";
import { printNotice } from "../../output/terminal.ts";
import { applyItems } from "../service/apply.ts";
import type { FollowFlags } from "../service/follow-deployment.ts";

const IDENTITY: Identity = { principal: "tepui-ingress", secret: "ingress/token" };
/** Holds the token's ID, so that a new token restarts the instances. */
const TOKEN_LABEL = "TEPUI_INGRESS_TOKEN_ID";
const LEADER_TIMEOUT_SECONDS = 10;

export interface DeployFlags extends FollowFlags {
  readonly listen: string;
}

/** Who an ingress authenticates as, and the secret with its token. */
interface Identity {
  readonly principal: string;
  readonly secret: string;
}

export interface Credentials {
  /** Undefined on a cluster without authentication. */
  readonly tokenId: string | undefined;
  /** The flags with the cluster's address. */
  readonly args: readonly string[];
  readonly environment: EnvVars;
  readonly secrets: Secrets;
  /** Call it after the instances have been replaced. */
  revokeOthers(): Promise<void>;
}

export async function deployIngress(flags: DeployFlags): Promise<void> {
  const credentials = await provideCredentials(await createServicesClient(flags), flags, IDENTITY);
  const { tokenId, args, environment, secrets } = credentials;
  const body = {
    id: INGRESS_ID,
    args: [...launcherCommand(), "ingress", "--listen", flags.listen, ...args],
    cpus: 0.1,
    mem: 128,
    healthChecks: [INGRESS_HEALTH_CHECK],
    taskKillGracePeriodSeconds: INGRESS_STOP_SECONDS + 1,
    labels: { [EVERY_AGENT_LABEL]: "true", ...(tokenId === undefined ? {} : { [TOKEN_LABEL]: tokenId }) },
    env: environment,
    ...(tokenId === undefined ? {} : { secrets }),
  };
  await applyItems([{ kind: "app", place: "ingress", body }], { ...flags, dropVolumes: true });
  await credentials.revokeOthers();
}

/** @param reused the ID of the token in the secret, which stays unless it has been revoked */
export async function provideCredentials(
  client: ServicesClient,
  flags: ServiceFlags,
  identity: Identity,
  reused?: string,
): Promise<Credentials> {
  const { master, services } = flags;
  const operator = operatorOf(flags);
  const isValid = reused !== undefined && (await listTokens(identity, operator)).includes(reused);
  const tokenId = isValid
    ? reused
    : (await isSecured(flags))
      ? await storeNewToken(client, identity, operator)
      : undefined;
  const ca = trustFromEnvironment()?.ca;
  // Only an ingress that knows the masters can follow their CA.
  const isCaSecret = ca !== undefined && tokenId !== undefined && services === undefined;
  if (isCaSecret) await client.send("PUT", `/v2/secrets/${INGRESS_CA_SECRET}`, { value: String(ca) });
  return {
    tokenId,
    args:
      services === undefined
        ? ["--master", knownMasters(master).addresses.join(",")]
        : ["--services", services.join(",")],
    environment: {
      ...(ca === undefined ? {} : { TEPUI_CA: isCaSecret ? { secret: "ca" } : String(ca) }),
      ...(tokenId === undefined ? {} : { TEPUI_TOKEN: { secret: "token" } }),
    },
    secrets: {
      ...(tokenId !== undefined && { token: { source: identity.secret } }),
      ...(isCaSecret && { ca: { source: INGRESS_CA_SECRET } }),
    },
    async revokeOthers() {
      for (const id of tokenId === undefined ? [] : await listTokens(identity, operator))
        if (id !== tokenId) await revoke(id, operator);
    },
  };
}

export function operatorOf({ master }: ServiceFlags): OperatorFlags {
  return { master, timeout: LEADER_TIMEOUT_SECONDS };
}

export async function listSecrets(client: ServicesClient): Promise<readonly string[]> {
  const { secrets } = await client.get("/v2/secrets");
  return secrets.map(({ name }) => name);
}

/** Gives the CAs to the tasks of both ingresses that start from now on. Running ones get them from the masters. */
export async function updateIngressCa(flags: ServiceFlags, ca: string): Promise<void> {
  const client = await createServicesClient(flags);
  if ((await listSecrets(client)).includes(INGRESS_CA_SECRET))
    await client.send("PUT", `/v2/secrets/${INGRESS_CA_SECRET}`, { value: ca });
  for (const [id, spec] of (await fetchCurrentDefinitions(client)).desired.specs)
    if (isOwnTraefik(spec))
      printNotice(
        `${id} stops getting routes unless it has the CAs in admin/ca.pem: update its secret and restart it, or replace it with tepui ingress --http`,
      );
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
async function storeNewToken(
  client: ServicesClient,
  { principal, secret }: Identity,
  flags: OperatorFlags,
): Promise<string> {
  const body = { principal, role: "viewer", seconds: null };
  const { id, token } = await callLeader(clusterTarget(flags), "POST /tepui/v1/tokens", { body }).catch(
    (error: unknown) => {
      throw new Error(
        `cannot create a token for the ingress (requires the admin role): ${errorMessage(error)}`,
      );
    },
  );
  try {
    await client.send("PUT", `/v2/secrets/${secret}`, { value: token });
  } catch (error) {
    await revoke(id, flags);
    throw error;
  }
  return id;
}

/** @returns their IDs */
async function listTokens(identity: Identity, flags: OperatorFlags): Promise<readonly string[]> {
  const { tokens } = await callLeader(clusterTarget(flags), "GET /tepui/v1/tokens");
  return tokens.filter(({ principal }) => principal === identity.principal).map(({ id }) => id);
}

async function revoke(id: string, flags: OperatorFlags): Promise<void> {
  await callLeader(clusterTarget(flags), "DELETE /tepui/v1/tokens", { query: { id } });
}
