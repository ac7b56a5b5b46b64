// Who may call an agent: those that its own files name, executors by the tokens that it gives them, and everybody whom the
// masters know.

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
  /** A file that says as whom the agent comes to the masters. */
  readonly credential?: string;
  readonly asks: AgentAccess["asks"];
}

export interface OpenedAgentAccess {
  /** Null where nothing was set: then nobody is asked for anything. */
  readonly access: AgentAccess | null;
  readonly tokenOf: NonNullable<AgentOptions["tokenOf"]>;
  /** The header by which masters know the agent; undefined where it has none. */
  readonly authorization: () => string | undefined;
  /** Told by the masters: certificates that hold no more, by their ids. */
  readonly onRevoked: (certificates: readonly string[]) => void;
  /** Whether they have said so of that one. */
  readonly isRevoked: (certificate: string) => boolean;
  readonly stop: () => void;
}

export interface MastersContact {
  /** As whom the agent asks; null before it has an id. */
  readonly agentId: () => string | null;
  /** `host:port` of each. */
  readonly addresses: readonly string[];
  /** Asked first, for the others know a moment later whom it has given a token; null while the agent is with none. */
  readonly leader: () => string | null;
  /** Null for plain HTTP. */
  readonly trust: () => Trust | null;
}

const WHO_PATH = "/tepui/v1/whoami";
const WHO_TIMEOUT_MS = 5_000;

/**
 * @param endRevoked ends the connections of certificates that hold no more
 * @throws Error that names a file and what is wrong with it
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

/** Executors outlive the agent's process, and so does the key that their tokens are signed with. */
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

/** Rejects if no master can be asked. */
async function callerByMasters(masters: MastersContact, authorization: string): Promise<Caller | null> {
  let last: unknown = new Error("there are no masters");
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
    // One that is nobody yet is not the agent that a ticket is for.
    const headers = { Authorization: authorization, [ASKING_AGENT]: agentId() ?? "" };
    const options = { headers, agent: false, timeout: WHO_TIMEOUT_MS };
    const onResponse = (response: IncomingMessage): void => {
      response
        .toArray()
        .then((parts: readonly Buffer[]) => {
          const { statusCode } = response;
          if (statusCode === 200) resolve(callerIn(Buffer.concat(parts).toString("utf8")));
          else if (statusCode === 401) resolve(null);
          else reject(new Error(`${master} does not say who calls: ${statusCode}`));
        })
        .catch(reject);
    };
    const asked = requestCluster(`http://${master}${WHO_PATH}`, options, onResponse, trust());
    asked.once("timeout", () => asked.destroy(new Error(`${master} does not answer`)));
    asked.once("error", reject);
    asked.end();
  });
}

/** What a master says at WHO_PATH. */
function callerIn(text: string): Caller | null {
  const { name, role, serviceRules } = JSON.parse(text) as Partial<Caller>;
  const caller = typeof name === "string" ? callerWith(name, role) : null;
  return caller === null || serviceRules === undefined ? caller : { ...caller, serviceRules };
}
