// Authentication on an agent. It accepts principals from its own files, executors with tokens that it issued, and any
// principal that the masters authenticate.

import { readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import type { Authenticator } from "../../access/authenticator.ts";
import { executorClaims, principalFromClaims } from "../../access/claims.ts";
import { authenticateRequest } from "../../access/gate.ts";
import { type Principal, parsePrincipal } from "../../access/principal.ts";
import type { ServiceRule, ServiceRules } from "../../access/service-rules.ts";
import type { AgentOptions } from "../../agents/agent-types.ts";
import type { AgentAccess } from "../../agents/http/auth.ts";
import { formatAuthorization } from "../../contract/auth/authorization-header.ts";
import { AGENT_ID_HEADER } from "../../contract/auth/request-credential.ts";
import { requestCluster, type Trust } from "../../http/client.ts";
import type { Logger } from "../../kernel/ports.ts";
import { watchFile } from "../config/watched-file.ts";
import type { RevocableTlsPort } from "../tls/port.ts";
import { rejectRevokedServers } from "../tls/revoked-servers.ts";
import { type AccessPaths, digest, watchAccessFiles } from "./access-files.ts";
import { parseCredentialFile } from "./credential-file.ts";
import { type JwtKey, newJwtKey, signJwt, verifyJwt } from "./jwt.ts";
import { withPrincipalCache } from "./principal-cache.ts";

export interface AgentAccessConfig {
  readonly paths: AccessPaths;
  /** The file with the credential that the agent presents to the masters. */
  readonly credential?: string;
  readonly requiresAuthentication: AgentAccess["requiresAuthentication"];
}

export interface OpenedAgentAccess {
  /** Null if nothing is configured, which disables authentication. */
  readonly access: AgentAccess | null;
  readonly tokenOf: NonNullable<AgentOptions["issueToken"]>;
  /** The Authorization header for requests to masters, if the agent has a credential. */
  readonly authorization: () => string | undefined;
  /** Called with the ids of the certificates that the masters report as revoked. */
  readonly onRevoked: (certificates: readonly string[]) => void;
  readonly isRevoked: (certificate: string) => boolean;
  readonly stop: () => void;
}

export interface MastersContact {
  /** Null before the agent has registered. */
  readonly agentId: () => string | null;
  /** `host:port` of each. */
  readonly addresses: readonly string[];
  /** Tried first, because followers learn of a new token slightly later. Null while the agent is disconnected. */
  readonly leader: () => string | null;
  /** Null for plain HTTP. */
  readonly trust: () => Trust | null;
}

const WHOAMI_PATH = "/tepui/v1/whoami";
const WHOAMI_TIMEOUT_MS = 5_000;

/**
 * @param closeRevoked closes the connections that use revoked certificates
 * @throws Error that names the invalid file and the problem
 */
export async function openAgentAccess(
  { paths, credential, requiresAuthentication }: AgentAccessConfig,
  masters: MastersContact,
  workDirectory: string,
  logger: Logger,
  closeRevoked: RevocableTlsPort["closeRevoked"] = () => undefined,
): Promise<OpenedAgentAccess> {
  const files = await watchAccessFiles(paths, logger);
  const credentialFile =
    credential === undefined ? null : await watchFile(credential, parseCredentialFile, logger);
  const executorKey = await loadOrCreateKey(join(workDirectory, "executor-token-key"));
  const revoked = new Set<string>();
  const checkServerIdentity = rejectRevokedServers((id) => revoked.has(id));
  const trust = (): Trust | null => {
    const trusted = masters.trust();
    return trusted === null ? null : { ...trusted, checkServerIdentity };
  };
  const authenticateRemotely = withPrincipalCache((authorization) =>
    authenticateWithMasters({ ...masters, trust }, authorization),
  );
  const authenticator: Authenticator = {
    digest,
    credentials: files.credentials,
    findToken: () => null,
    isCertificateValid: ({ id }) => !revoked.has(id),
    verifyJwt: withPrincipalCache(async (token) => {
      const key = files.jwtKey();
      const claims =
        (await verifyJwt(token, executorKey)) ?? (key === null ? null : await verifyJwt(token, key));
      return claims === null ? null : principalFromClaims(claims);
    }),
    authenticateRemotely: (presented) => authenticateRemotely(formatAuthorization(presented)),
  };
  const isConfigured = Object.keys(paths).length > 0 || Object.values(requiresAuthentication).includes(true);
  const access: AgentAccess = {
    requiresAuthentication,
    admit: (presented, isRequired) => authenticateRequest(authenticator, presented, isRequired),
    acls: files.acls,
  };
  return {
    access: isConfigured ? access : null,
    tokenOf: ({ frameworkId, executorId, containerId }) =>
      signJwt(executorClaims(frameworkId, executorId, containerId), executorKey),
    authorization: () =>
      credentialFile === null ? undefined : formatAuthorization(credentialFile.content()),
    onRevoked(certificates) {
      for (const id of certificates) revoked.add(id);
      closeRevoked((id) => revoked.has(id));
    },
    isRevoked: (id) => revoked.has(id),
    stop() {
      files.stop();
      credentialFile?.stop();
    },
  };
}

/** The key that signs executor tokens is persisted, because executors outlive the agent process. */
async function loadOrCreateKey(path: string): Promise<JwtKey> {
  const stored = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
  if (stored !== null && stored.length > 0) return { kind: "secret", bytes: stored };
  const key = newJwtKey();
  if (key.kind === "secret") await writeFile(path, key.bytes, { mode: 0o600 });
  return key;
}

/** Rejects if no master responds. */
async function authenticateWithMasters(
  masters: MastersContact,
  authorization: string,
): Promise<Principal | null> {
  let lastError: unknown = new Error("no masters are configured");
  const leader = masters.leader();
  for (const master of new Set([...(leader === null ? [] : [leader]), ...masters.addresses])) {
    try {
      return await authenticateWithMaster(master, authorization, masters);
    } catch (error) {
      lastError = error;
    }
  }
  throw lastError;
}

function authenticateWithMaster(
  master: string,
  authorization: string,
  { agentId, trust }: MastersContact,
): Promise<Principal | null> {
  return new Promise((resolve, reject) => {
    // An empty id, before registration, matches no ticket.
    const headers = { Authorization: authorization, [AGENT_ID_HEADER]: agentId() ?? "" };
    const options = { headers, agent: false, timeout: WHOAMI_TIMEOUT_MS };
    const onResponse = (response: IncomingMessage): void => {
      response
        .toArray()
        .then((parts: readonly Buffer[]) => {
          const { statusCode } = response;
          if (statusCode === 200) resolve(principalFromResponse(Buffer.concat(parts).toString("utf8")));
          else if (statusCode === 401) resolve(null);
          else reject(new Error(`${master} failed to authenticate the client: HTTP ${statusCode}`));
        })
        .catch(reject);
    };
    const request = requestCluster(`http://${master}${WHOAMI_PATH}`, options, onResponse, trust());
    request.once("timeout", () => request.destroy(new Error(`request to ${master} timed out`)));
    request.once("error", reject);
    request.end();
  });
}

/** Parses the response from WHOAMI_PATH. */
function principalFromResponse(text: string): Principal | null {
  const { name, role, serviceRules, memberships } = JSON.parse(text) as Partial<Principal>;
  const principal = typeof name === "string" ? parsePrincipal(name, role) : null;
  if (principal === null) return null;
  return {
    ...principal,
    ...(serviceRules === undefined ? {} : { serviceRules: withoutMembershipRules(serviceRules) }),
    ...(memberships === undefined ? {} : { memberships }),
  };
}

/** The authorizer applies memberships itself, and more exactly than rules by path can. */
function withoutMembershipRules({ view, change }: ServiceRules): ServiceRules {
  const isFromAcls = ({ namespace }: ServiceRule): boolean => namespace === undefined;
  return { view: view.filter(isFromAcls), change: change.filter(isFromAcls) };
}
