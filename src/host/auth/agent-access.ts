// Authentication on an agent. It accepts principals from its own files, executors with tokens that it issued, and any
// principal that the masters authenticate.

import { readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Authenticator } from "../../access/authenticator.ts";
import { executorClaims, principalFromClaims } from "../../access/claims.ts";
import { authenticateRequest } from "../../access/gate.ts";
import { hasLostRights } from "../../access/holder.ts";
import { canBeConfined } from "../../access/memberships.ts";
import { type Principal, parsePrincipal } from "../../access/principal.ts";
import type { ServiceRule, ServiceRules } from "../../access/service-rules.ts";
import type { AgentOptions } from "../../agents/agent-types.ts";
import type { AgentAccess } from "../../agents/http/auth.ts";
import { formatAuthorization } from "../../contract/auth/authorization-header.ts";
import { ACCESS_HEDGE_MS, ACCESS_LOOKUPS_MAX } from "../../contract/auth/limits.ts";
import { AGENT_ID_HEADER } from "../../contract/auth/request-credential.ts";
import { requestCluster, type Trust } from "../../http/client.ts";
import { hedge } from "../../http/hedge.ts";
import type { Logger } from "../../kernel/ports.ts";
import { watchFile } from "../config/watched-file.ts";
import { nodeClock } from "../node/clock.ts";
import type { RevocableTlsPort } from "../tls/port.ts";
import { presentRenewals } from "../tls/present-renewals.ts";
import { rejectRevokedServers } from "../tls/revoked-servers.ts";
import { type AccessPaths, digest, watchAccessFiles } from "./access-files.ts";
import { parseCredentialFile } from "./credential-file.ts";
import { type JwtKey, newJwtKey, signJwt, verifyJwt, withJwtCache } from "./jwt.ts";
import { withPrincipalCache } from "./principal-cache.ts";

export interface AgentAccessConfig {
  readonly paths: AccessPaths;
  /** The file with the credential that the agent presents to the masters. */
  readonly credential?: string;
  readonly requiresAuthentication: AgentAccess["requiresAuthentication"];
  /** See `guardOpenDaemon`. */
  readonly lacksAuthentication?: boolean;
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
  /** Tried first, because a follower must ask it about a new token. Null while the agent is disconnected. */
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
  const contact = { ...masters, trust };
  // Separate, so that a flood of unknown credentials does not end the sessions of known clients.
  const askAsClient = createWhoamiClient(contact);
  const ask = createWhoamiClient(contact);
  const authenticateClient = withPrincipalCache((header) =>
    askAsClient({ path: WHOAMI_PATH, authorization: header }),
  );
  const askFollower = createWhoamiClient(contact, true);
  const authenticateScrape = withPrincipalCache((header) =>
    askFollower({ path: WHOAMI_PATH, authorization: header }),
  );
  const authorization = () =>
    credentialFile === null ? undefined : formatAuthorization(credentialFile.content());
  const lookUp = withPrincipalCache((path) => ask({ path, authorization: authorization() }));
  const stopPresenting = presentRenewals(
    () => trust()?.cert,
    () => authenticateAtLeader(contact, authorization()),
  );
  const confirm = createLocalConfirmation(lookUp);
  const authenticator: Authenticator = {
    digest,
    credentials: files.credentials,
    findToken: () => null,
    isCertificateValid: ({ id }) => !revoked.has(id),
    verifyJwt: withJwtCache(async (token) => {
      const key = files.jwtKey();
      const claims =
        (await verifyJwt(token, executorKey)) ?? (key === null ? null : await verifyJwt(token, key));
      return claims === null ? null : principalFromClaims(claims);
    }),
  };
  const isConfigured = Object.keys(paths).length > 0 || Object.values(requiresAuthentication).includes(true);
  const access: AgentAccess = {
    requiresAuthentication,
    admit(presented, isRequired, worksWithoutMasters, isScrape) {
      const authenticateRemotely: Authenticator["authenticateRemotely"] = (each) =>
        (isScrape ? authenticateScrape : authenticateClient)(formatAuthorization(each));
      const withMemberships = (principal: Principal) =>
        confirm(principal, worksWithoutMasters?.(principal) === true);
      return authenticateRequest(
        { ...authenticator, authenticateRemotely, withMemberships },
        presented,
        isRequired,
      );
    },
    acls: files.acls,
    isRevoked: (principal) => isRevoked(principal, lookUp),
  };
  return {
    access: isConfigured ? access : null,
    tokenOf: ({ frameworkId, executorId, containerId }) =>
      signJwt(executorClaims(frameworkId, executorId, containerId), executorKey),
    authorization,
    onRevoked(certificates) {
      for (const id of certificates) revoked.add(id);
      closeRevoked((id) => revoked.has(id));
    },
    isRevoked: (id) => revoked.has(id),
    stop() {
      stopPresenting();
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

type LookUp = ReturnType<typeof withPrincipalCache>;

/** Returns a function that asks the masters about a principal that the agent has authenticated itself. */
function createLocalConfirmation(lookUp: LookUp) {
  let isCutOff = false;
  return async (principal: Principal, worksWithoutMasters: boolean): Promise<Principal | null> => {
    const isRevocable = principal.certificateId !== undefined;
    if (!isRevocable && !dependsOnMemberships(principal)) return principal;
    // The leader also sends revocations to its agents, so frequent scrapes and connections need no requests.
    if (worksWithoutMasters && !canBeConfined(principal)) return principal;
    const confirmed = withMemberships(principal, lookUp).then((found) => {
      isCutOff = false;
      return found;
    });
    if (!worksWithoutMasters)
      return await (isRevocable || canBeConfined(principal) ? confirmed : confirmed.catch(() => principal));
    const found = await Promise.race([
      confirmed.catch(() => undefined),
      sleep(isCutOff ? 0 : ACCESS_HEDGE_MS),
    ]);
    isCutOff = found === undefined;
    return found === undefined ? principal : found;
  };
}

/** Administrators and operators in the agent's own files keep their access while no master is reachable. */
function dependsOnMemberships({ role, executor }: Principal): boolean {
  return executor === undefined && role !== "admin" && role !== "operator" && role !== "agent";
}

/** Returns null if the principal's certificate is revoked. Rejects if no master can tell. */
async function withMemberships(principal: Principal, lookUp: LookUp): Promise<Principal | null> {
  const { name, role, certificateId: certificate } = principal;
  const query = new URLSearchParams({
    principal: name,
    ...(role && { role }),
    ...(certificate && { certificate }),
  });
  const found = await lookUp(`${WHOAMI_PATH}?${query}`);
  if (found === null) return null;
  // The masters' ACLs do not apply to clients that the agent authenticates itself.
  const { serviceRules: _serviceRules, ...identity } = found;
  return { ...principal, ...identity };
}

async function isRevoked(principal: Principal, lookUp: LookUp): Promise<boolean> {
  const { holder, memberships } = principal;
  if (holder === undefined) return false;
  // A response from before the client gained a membership would look like its loss.
  const key = JSON.stringify([holder, memberships]);
  const now = await lookUp(`${WHOAMI_PATH}?${new URLSearchParams({ holder })}`, key);
  return hasLostRights(principal, now);
}

interface WhoamiRequest {
  readonly path: string;
  readonly authorization: string | undefined;
}

/** The returned function rejects if no master with a current state responds. */
function createWhoamiClient(
  masters: MastersContact,
  isLeaderLast = false,
): (whoami: WhoamiRequest) => Promise<Principal | null> {
  let inFlight = 0;
  let lastToRespond: string | null = null;
  return async (whoami) => {
    const leader = masters.leader();
    const followers = [lastToRespond, ...masters.addresses].filter((each) => each !== leader);
    const all = (isLeaderLast ? [...followers, leader] : [leader, ...followers]).filter(
      (each) => each !== null,
    );
    if (all.length === 0) throw new Error("no masters are configured");
    if (inFlight >= ACCESS_LOOKUPS_MAX) throw new Error("too many requests wait for the masters");
    inFlight++;
    return await hedge(nodeClock, ACCESS_HEDGE_MS, [...new Set(all)], async (master) => {
      const principal = await askMaster(master, whoami, masters);
      lastToRespond = master;
      return principal;
    }).finally(() => inFlight--);
  };
}

async function authenticateAtLeader(masters: MastersContact, authorization?: string): Promise<boolean> {
  const leader = masters.leader();
  return leader !== null && (await askMaster(leader, { path: WHOAMI_PATH, authorization }, masters)) !== null;
}

function askMaster(
  master: string,
  { path, authorization }: WhoamiRequest,
  { agentId, trust }: MastersContact,
): Promise<Principal | null> {
  return new Promise((resolve, reject) => {
    // An empty id, before registration, matches no ticket.
    const headers = {
      ...(authorization === undefined ? {} : { Authorization: authorization }),
      [AGENT_ID_HEADER]: agentId() ?? "",
    };
    const options = { headers, agent: false, timeout: WHOAMI_TIMEOUT_MS };
    const onResponse = (response: IncomingMessage): void => {
      readText(response)
        .then((body) => {
          const { statusCode } = response;
          if (statusCode === 200) resolve(principalFromResponse(body));
          // With a query, the rejected credential is the agent's own.
          else if (statusCode === 401 && path === WHOAMI_PATH) resolve(null);
          else reject(new Error(`${master} failed to authenticate the client: HTTP ${statusCode}`));
        })
        .catch(reject);
    };
    const request = requestCluster(`http://${master}${path}`, options, onResponse, trust());
    request.once("timeout", () => request.destroy(new Error(`request to ${master} timed out`)));
    request.once("error", reject);
    request.end();
  });
}

/** Parses the response from WHOAMI_PATH. */
function principalFromResponse(text: string): Principal | null {
  const { name, role, serviceRules, memberships, holder } = JSON.parse(text) as Partial<Principal>;
  const principal = typeof name === "string" ? parsePrincipal(name, role) : null;
  if (principal === null) return null;
  return {
    ...principal,
    ...(serviceRules === undefined ? {} : { serviceRules: withoutMembershipRules(serviceRules) }),
    ...(memberships === undefined ? {} : { memberships }),
    ...(holder === undefined ? {} : { holder }),
  };
}

/** The authorizer applies memberships itself, and more exactly than rules by path can. */
function withoutMembershipRules({ view, change }: ServiceRules): ServiceRules {
  const isFromAcls = ({ namespace }: ServiceRule): boolean => namespace === undefined;
  return { view: view.filter(isFromAcls), change: change.filter(isFromAcls) };
}
