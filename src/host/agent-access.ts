// Authentication on an agent. It accepts principals from its own files, executors with tokens that it issued, and any
// principal that the masters authenticate.

import { readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { type Caller, callerWith } from "../access/callers.ts";
import { callerOfClaims, claimsOfExecutor } from "../access/claims.ts";
import { admit } from "../access/gate.ts";
import type { Register } from "../access/identify.ts";
import type { AgentOptions } from "../agents/agent-types.ts";
import type { AgentAccess } from "../agents/edge/entrance.ts";
import { headerOf } from "../contract/authorization.ts";
import { requestCluster, type Trust } from "../contract/cluster-request.ts";
import { ASKING_AGENT } from "../contract/shown-proof.ts";
import type { Tracer } from "../kernel/ports.ts";
import { type AccessPaths, digest, watchAccessFiles } from "./access-files.ts";
import { remembering } from "./caller-memory.ts";
import { claimsOf, type JwtKey, newJwtKey, signedToken } from "./jwt.ts";
import { readOwnProof } from "./own-proof.ts";
import type { EndingTlsPort } from "./tls/port.ts";
import { refusingRevoked } from "./tls/revoked-servers.ts";
import { watchFile } from "./watched-file.ts";

export interface AgentAccessConfig {
  readonly paths: AccessPaths;
  /** The file with the credential that the agent presents to the masters. */
  readonly credential?: string;
  readonly asks: AgentAccess["asks"];
}

export interface OpenedAgentAccess {
  /** Null if nothing is configured, which disables authentication. */
  readonly access: AgentAccess | null;
  readonly tokenOf: NonNullable<AgentOptions["tokenOf"]>;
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

const WHO_PATH = "/tepui/v1/whoami";
const WHO_TIMEOUT_MS = 5_000;

/**
 * @param endRevoked closes the connections that use revoked certificates
 * @throws Error that names the invalid file and the problem
 */
export async function openAgentAccess(
  { paths, credential, asks }: AgentAccessConfig,
  masters: MastersContact,
  workDirectory: string,
  tracer: Tracer,
  endRevoked: EndingTlsPort["endRevoked"] = () => undefined,
): Promise<OpenedAgentAccess> {
  const files = await watchAccessFiles(paths, tracer);
  const own = credential === undefined ? null : await watchFile(credential, readOwnProof, tracer);
  const ownKey = await keptKey(join(workDirectory, "executor-token-key"));
  const revoked = new Set<string>();
  const checkServerIdentity = refusingRevoked((id) => revoked.has(id));
  const trust = (): Trust | null => {
    const trusted = masters.trust();
    return trusted === null ? null : { ...trusted, checkServerIdentity };
  };
  const askMasters = remembering((authorization) => callerByMasters({ ...masters, trust }, authorization));
  const register: Register = {
    digest,
    credentials: files.credentials,
    tokenCalled: () => null,
    certificateHolds: ({ id }) => !revoked.has(id),
    holderOf: remembering(async (token) => {
      const key = files.jwtKey();
      const claims = (await claimsOf(token, ownKey)) ?? (key === null ? null : await claimsOf(token, key));
      return claims === null ? null : callerOfClaims(claims);
    }),
    askOthers: (proof) => askMasters(headerOf(proof)),
  };
  const isSet = Object.keys(paths).length > 0 || Object.values(asks).includes(true);
  const access: AgentAccess = {
    asks,
    admit: (shown, isAsked) => admit(register, shown, isAsked),
    acls: files.acls,
  };
  return {
    access: isSet ? access : null,
    tokenOf: ({ frameworkId, executorId, containerId }) =>
      signedToken(claimsOfExecutor(frameworkId, executorId, containerId), ownKey),
    authorization: () => (own === null ? undefined : headerOf(own.content())),
    onRevoked(certificates) {
      for (const id of certificates) revoked.add(id);
      endRevoked((id) => revoked.has(id));
    },
    isRevoked: (id) => revoked.has(id),
    stop() {
      files.stop();
      own?.stop();
    },
  };
}

/** The key that signs executor tokens is persisted, because executors outlive the agent process. */
async function keptKey(path: string): Promise<JwtKey> {
  const kept = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
  if (kept !== null && kept.length > 0) return { kind: "secret", bytes: kept };
  const key = newJwtKey();
  if (key.kind === "secret") await writeFile(path, key.bytes, { mode: 0o600 });
  return key;
}

/** Rejects if no master responds. */
async function callerByMasters(masters: MastersContact, authorization: string): Promise<Caller | null> {
  let last: unknown = new Error("no masters are configured");
  const leader = masters.leader();
  for (const master of new Set([...(leader === null ? [] : [leader]), ...masters.addresses])) {
    try {
      return await callerByMaster(master, authorization, masters);
    } catch (error) {
      last = error;
    }
  }
  throw last;
}

function callerByMaster(
  master: string,
  authorization: string,
  { agentId, trust }: MastersContact,
): Promise<Caller | null> {
  return new Promise((resolve, reject) => {
    // An empty id, before registration, matches no ticket.
    const headers = { Authorization: authorization, [ASKING_AGENT]: agentId() ?? "" };
    const options = { headers, agent: false, timeout: WHO_TIMEOUT_MS };
    const onResponse = (response: IncomingMessage): void => {
      response
        .toArray()
        .then((parts: readonly Buffer[]) => {
          const { statusCode } = response;
          if (statusCode === 200) resolve(callerIn(Buffer.concat(parts).toString("utf8")));
          else if (statusCode === 401) resolve(null);
          else reject(new Error(`${master} failed to authenticate the client: HTTP ${statusCode}`));
        })
        .catch(reject);
    };
    const asked = requestCluster(`http://${master}${WHO_PATH}`, options, onResponse, trust());
    asked.once("timeout", () => asked.destroy(new Error(`request to ${master} timed out`)));
    asked.once("error", reject);
    asked.end();
  });
}

/** Parses the response from WHOAMI_PATH. */
function callerIn(text: string): Caller | null {
  const { name, role, serviceRules } = JSON.parse(text) as Partial<Caller>;
  const caller = typeof name === "string" ? callerWith(name, role) : null;
  return caller === null || serviceRules === undefined ? caller : { ...caller, serviceRules };
}
