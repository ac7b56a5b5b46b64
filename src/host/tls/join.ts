// Obtains an agent's certificate with an invitation, stores it in the work directory, and renews it while the agent
// runs.
import { createHash, X509Certificate } from "node:crypto";
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { detectMachine } from "../../agents/detect-machine.ts";
import { authorizationHeaders, formatAuthorization } from "../../contract/auth/authorization-header.ts";
import { certificateInfo } from "../../contract/auth/certificate-info.ts";
import { requestCluster, type Trust } from "../../http/client.ts";
import { setConnectTimeout } from "../../http/connect-timeout.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { readTlsFiles, type TlsPaths } from "./files.ts";
import { type Invitation, parseInvitation } from "./invitation.ts";

const CONNECT_TIMEOUT_MS = 10_000;
const RESPONSE_TIMEOUT_MS = 60_000;
const RENEWAL_INTERVAL_MS = 3_600_000;
/** A certificate is renewed when this fraction of its lifetime remains. */
const RENEW_AT_FRACTION = 1 / 3;

/** No master is available yet, so another attempt may succeed. */
export class MastersUnavailable extends Error {}

export interface Joined {
  readonly masters: readonly string[];
  readonly tls: TlsPaths;
  /** Starts renewing the certificate before it expires. */
  startRenewal(logger: Logger): void;
}

/** The operator's settings. Unset values are detected. */
export interface MachineOverrides {
  readonly hostname: string | undefined;
  readonly ip: string | undefined;
}

/** @throws MastersUnavailable, or Error if the masters reject the invitation */
export async function joinWithInvitation(
  workDirectory: string,
  invitation: string,
  { hostname, ip }: MachineOverrides,
): Promise<Joined> {
  await mkdir(workDirectory, { recursive: true });
  const machine = await detectMachine(workDirectory);
  const hosts = [hostname, machine.hostname, ip, machine.ip, "localhost", "127.0.0.1"];
  const self = {
    name: hostname ?? machine.hostname,
    hosts: [...new Set(hosts.filter((host) => host !== undefined))],
  };
  return await joinCluster(invitation, join(workDirectory, "tls"), self);
}

/** Asks the agent on this machine for its id, and the masters whether it is connected. */
export async function isAgentRegistered({ tls, masters }: Joined, port: number): Promise<boolean> {
  const [cert, key, ca] = await Promise.all([readFile(tls.cert), readFile(tls.key), readFile(tls.ca)]);
  const get = (address: string, path: string) =>
    fetchText(`http://${address}${path}`, { trust: { ca, cert, key } });
  try {
    const { id } = JSON.parse(await get(`127.0.0.1:${port}`, "/state"));
    if (id === "") return false;
    const path = `/slaves?slave_id=${encodeURIComponent(id)}`;
    return JSON.parse(await tryEachMaster(masters, (master) => get(master, path))).slaves[0]?.active === true;
  } catch {
    return false;
  }
}

interface Member {
  readonly name: string;
  /** The host names and addresses for the certificate. */
  readonly hosts: readonly string[];
}

/**
 * Requests a certificate unless the directory has a usable one.
 * @throws Error if joining fails
 */
async function joinCluster(text: string, dir: string, self: Member): Promise<Joined> {
  const invitation = parseInvitation(text);
  const tls = { cert: join(dir, "cert.pem"), key: join(dir, "key.pem"), ca: join(dir, "ca.pem") };
  const { masters } = invitation;
  const isMember = await hasJoined(tls, invitation);
  const usedTokenPath = join(dir, "invitation");
  const secret = "token" in invitation ? invitation.token : invitation.key;
  const token = createHash("sha256").update(secret).digest("hex");
  const previousToken = await readFile(usedTokenPath, "utf8").catch(() => token);
  await mkdir(dir, { recursive: true, mode: 0o700 });
  try {
    // A new invitation forces a new certificate, because the current one may be unusable although it looks valid
    // locally.
    if (!isMember || previousToken !== token)
      await redeemInvitation(invitation, tls, await withPreviousName(self, tls.cert));
    await writeFile(usedTokenPath, token, { mode: 0o600 });
  } catch (error) {
    // An existing member continues, and retries the invitation at its next start.
    if (!isMember) throw error;
  }
  return {
    masters,
    tls,
    startRenewal(logger) {
      const check = () => renewIfDue(tls, masters, self, logger);
      setInterval(() => void check(), RENEWAL_INTERVAL_MS).unref();
      void check();
    },
  };
}

async function redeemInvitation(invitation: Invitation, tls: TlsPaths, self: Member): Promise<void> {
  const { masters } = invitation;
  const ca = await tryEachMaster(masters, (master) => fetchCa(master, invitation));
  if ("token" in invitation) {
    const headers = authorizationHeaders(formatAuthorization({ kind: "bearer", token: invitation.token }));
    return await renew(tls, masters, self, { ca }, headers);
  }
  const { cert, key } = invitation;
  // A master treats an expired certificate as a missing one, so its response would not name the cause.
  const expiry = new Date(new X509Certificate(cert).validTo);
  if (expiry.getTime() < Date.now())
    throw new Error(
      `the invitation expired at ${expiry.toISOString()}: create another with tepui agents invite`,
    );
  await renew(tls, masters, self, { ca, cert, key }, {});
}

/**
 * Keeps the name of the previous certificate, even an invalid one. The agent id is bound to that name, and the host
 * name may have changed.
 */
async function withPreviousName(self: Member, cert: string): Promise<Member> {
  try {
    const previous = certificateInfo(new X509Certificate(await readFile(cert)));
    return previous === null ? self : { ...self, name: previous.name.replace(/^agent:/, "") };
  } catch {
    return self;
  }
}

/**
 * False if the certificate has expired, has lost its key or belongs to another cluster. The masters would never accept
 * it.
 */
async function hasJoined(tls: TlsPaths, { authority: caDigest }: Invitation): Promise<boolean> {
  return await readTlsFiles(tls, null, Date.now(), "tls").then(
    ({ ca }) => certificateDigest(ca.toString("utf8")) === caDigest,
    () => false,
  );
}

async function renewIfDue(
  tls: TlsPaths,
  masters: readonly string[],
  self: Member,
  logger: Logger,
): Promise<void> {
  try {
    const [cert, key, ca] = await Promise.all([readFile(tls.cert), readFile(tls.key), readFile(tls.ca)]);
    const { validFrom, validTo } = new X509Certificate(cert);
    const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
    if (to - Date.now() > (to - from) * RENEW_AT_FRACTION) return;
    await renew(tls, masters, await withPreviousName(self, tls.cert), { ca, cert, key }, {});
  } catch (error) {
    logger.warn("certificate not renewed", {
      reason: errorMessage(error),
    });
  }
}

async function renew(
  tls: TlsPaths,
  masters: readonly string[],
  self: Member,
  trust: Trust,
  headers: Readonly<Record<string, string>>,
): Promise<void> {
  const { requestCertificate } = await import("../../http/ca.ts");
  const { request, key } = await requestCertificate(self.name);
  const body = JSON.stringify({ request, ...self });
  const cert = await tryEachMaster(masters, (master) =>
    fetchText(`http://${master}/tepui/v1/certificates`, { trust, headers, body }),
  );
  const files = [
    [tls.ca, String(trust.ca)],
    [tls.key, key],
    [tls.cert, cert],
  ] as const;
  for (const [path, text] of files) await writeFile(`${path}.partial`, text, { mode: 0o600 });
  // Rename the files back to back, because a mismatched key and certificate are unusable.
  for (const [path] of files) await rename(`${path}.partial`, path);
}

/** Fetches the CA certificate over unverified TLS, and checks it against the invitation's digest. */
async function fetchCa(master: string, { authority: caDigest }: Invitation): Promise<string> {
  const pem = await fetchText(`http://${master}/tepui/v1/authority`, { trust: {}, skipsVerification: true });
  if (certificateDigest(pem) === caDigest) return pem;
  throw new Error(`${master} does not belong to the cluster that issued the invitation`);
}

export function certificateDigest(pem: string): string {
  return createHash("sha256").update(new X509Certificate(pem).raw).digest("hex");
}

async function tryEachMaster(
  masters: readonly string[],
  attempt: (master: string) => Promise<string>,
): Promise<string> {
  const failures: unknown[] = [];
  for (const master of masters) {
    try {
      return await attempt(master);
    } catch (error) {
      failures.push(error);
    }
  }
  const message = `failed to join the cluster: ${failures.map(errorMessage).join("; ")}`;
  const isTemporary = failures.every((failure) => failure instanceof MastersUnavailable);
  throw isTemporary ? new MastersUnavailable(message) : new Error(message);
}

interface RequestSpec {
  readonly trust: Trust;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Do not verify the server's certificate. */
  readonly skipsVerification?: true;
}

/** Followers redirect to the leader. */
const REDIRECTS_MAX = 3;

function fetchText(url: string, spec: RequestSpec, redirects = 0): Promise<string> {
  const { trust, headers = {}, body, skipsVerification } = spec;
  return new Promise((resolve, reject) => {
    const unavailable = ({ message }: Pick<Error, "message">) =>
      reject(new MastersUnavailable(`${url}: ${message}`));
    const method = body === undefined ? "GET" : "POST";
    const options = {
      method,
      headers,
      agent: false,
      timeout: RESPONSE_TIMEOUT_MS,
      rejectUnauthorized: skipsVerification !== true,
    };
    const clientRequest = requestCluster(
      url,
      options,
      (response) => {
        response.toArray().then((parts: readonly Buffer[]) => {
          const text = Buffer.concat(parts).toString("utf8");
          const { location } = response.headers;
          if (response.statusCode === 200) resolve(text);
          else if (response.statusCode === 307 && location !== undefined && redirects < REDIRECTS_MAX)
            resolve(fetchText(new URL(location, url).href, spec, redirects + 1));
          else if (response.statusCode === 307 || response.statusCode === 503)
            unavailable({ message: `${response.statusCode} ${text}` });
          else reject(new Error(`${url}: ${response.statusCode} ${text}`));
        }, unavailable);
      },
      trust,
    );
    clientRequest.once("socket", (socket) => setConnectTimeout(socket, CONNECT_TIMEOUT_MS));
    clientRequest.once("timeout", () => clientRequest.destroy(new Error("request timed out")));
    clientRequest.once("error", unavailable);
    clientRequest.end(body);
  });
}
