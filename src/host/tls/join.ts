// Obtains an agent's certificate with an invitation, stores it in the work directory, and renews it while the agent
// runs.
import { createHash, X509Certificate } from "node:crypto";
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { detectMachine } from "../../agents/edge/detect.ts";
import { authorizationHeaders, headerOf } from "../../contract/authorization.ts";
import { certificateFacts } from "../../contract/certificate-facts.ts";
import { requestCluster, type Trust } from "../../contract/cluster-request.ts";
import type { Tracer } from "../../kernel/ports.ts";
import { readTlsFiles, type TlsPaths } from "./files.ts";
import { type Invitation, readInvitation } from "./invitation.ts";

const ANSWER_TIMEOUT_MS = 10_000;
const RENEWAL_INTERVAL_MS = 3_600_000;
/** A certificate is renewed when this fraction of its lifetime remains. */
const RENEWED_AT = 1 / 3;

export interface Joined {
  readonly masters: readonly string[];
  readonly tls: TlsPaths;
  /** Starts renewing the certificate before it expires. */
  keepUp(tracer: Tracer): void;
}

/** The operator's settings. Unset values are detected. */
export interface ToldOfMachine {
  readonly hostname: string | undefined;
  readonly ip: string | undefined;
}

export async function joinFrom(
  workDirectory: string,
  invitation: string,
  { hostname, ip }: ToldOfMachine,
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

interface Member {
  readonly name: string;
  /** The host names and addresses for the certificate. */
  readonly hosts: readonly string[];
}

/**
 * Requests a certificate unless the directory has a usable one.
 * @throws Error if joining fails
 */
async function joinCluster(text: string, folder: string, self: Member): Promise<Joined> {
  const invitation = readInvitation(text);
  const tls = { cert: join(folder, "cert.pem"), key: join(folder, "key.pem"), ca: join(folder, "ca.pem") };
  const { masters } = invitation;
  const isMember = await hasJoined(tls, invitation);
  const used = join(folder, "invitation");
  const token = createHash("sha256").update(invitation.token).digest("hex");
  const usedBefore = await readFile(used, "utf8").catch(() => token);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  try {
    // A new invitation forces a new certificate, because the current one may be unusable although it looks valid
    // locally.
    if (!isMember || usedBefore !== token) await joinBy(invitation, tls, await asBefore(self, tls.cert));
    await writeFile(used, token, { mode: 0o600 });
  } catch (error) {
    // An existing member continues, and retries the invitation at its next start.
    if (!isMember) throw error;
  }
  return {
    masters,
    tls,
    keepUp(tracer) {
      const look = () => renewInTime(tls, masters, self, tracer);
      setInterval(() => void look(), RENEWAL_INTERVAL_MS).unref();
      void look();
    },
  };
}

async function joinBy(invitation: Invitation, tls: TlsPaths, self: Member): Promise<void> {
  const { masters, token } = invitation;
  const ca = await fromAny(masters, (master) => authorityOf(master, invitation));
  await renew(tls, masters, self, { ca }, authorizationHeaders(headerOf({ kind: "bearer", token })));
}

/**
 * Keeps the name of the previous certificate, even an invalid one. The agent id is bound to that name, and the host
 * name may have changed.
 */
async function asBefore(self: Member, cert: string): Promise<Member> {
  try {
    const known = certificateFacts(new X509Certificate(await readFile(cert)));
    return known === null ? self : { ...self, name: known.name.replace(/^agent:/, "") };
  } catch {
    return self;
  }
}

/**
 * False if the certificate has expired, has lost its key or belongs to another cluster. The masters would never accept
 * it.
 */
async function hasJoined(tls: TlsPaths, { authority }: Invitation): Promise<boolean> {
  return await readTlsFiles(tls, null, Date.now(), "tls").then(
    ({ ca }) => digestOf(ca.toString("utf8")) === authority,
    () => false,
  );
}

async function renewInTime(
  tls: TlsPaths,
  masters: readonly string[],
  self: Member,
  tracer: Tracer,
): Promise<void> {
  try {
    const [cert, key, ca] = await Promise.all([readFile(tls.cert), readFile(tls.key), readFile(tls.ca)]);
    const { validFrom, validTo } = new X509Certificate(cert);
    const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
    if (to - Date.now() > (to - from) * RENEWED_AT) return;
    await renew(tls, masters, await asBefore(self, tls.cert), { ca, cert, key }, {});
  } catch (error) {
    tracer.warn("certificate not renewed", {
      reason: error instanceof Error ? error.message : String(error),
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
  const { requestCertificate } = await import("./authority.ts");
  const { request, key } = await requestCertificate(self.name);
  const body = JSON.stringify({ request, ...self });
  const cert = await fromAny(masters, (master) =>
    ask(`http://${master}/tepui/v1/certificates`, { trust, headers, body }),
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
async function authorityOf(master: string, { authority }: Invitation): Promise<string> {
  const pem = await ask(`http://${master}/tepui/v1/authority`, { trust: {}, isUnknown: true });
  if (digestOf(pem) === authority) return pem;
  throw new Error(`${master} does not belong to the cluster that issued the invitation`);
}

export function digestOf(pem: string): string {
  return createHash("sha256").update(new X509Certificate(pem).raw).digest("hex");
}

async function fromAny(
  masters: readonly string[],
  from: (master: string) => Promise<string>,
): Promise<string> {
  const failures: string[] = [];
  for (const master of masters) {
    try {
      return await from(master);
    } catch (error) {
      failures.push(error instanceof Error ? error.message : String(error));
    }
  }
  throw new Error(`failed to join the cluster: ${failures.join("; ")}`);
}

interface Question {
  readonly trust: Trust;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Do not verify the server's certificate. */
  readonly isUnknown?: true;
}

/** Followers redirect to the leader. */
const REDIRECTS_MAX = 3;

function ask(url: string, question: Question, redirects = 0): Promise<string> {
  const { trust, headers = {}, body, isUnknown } = question;
  return new Promise((resolve, reject) => {
    const method = body === undefined ? "GET" : "POST";
    const options = {
      method,
      headers,
      agent: false,
      timeout: ANSWER_TIMEOUT_MS,
      rejectUnauthorized: isUnknown !== true,
    };
    const asked = requestCluster(
      url,
      options,
      (response) => {
        response.toArray().then((parts: readonly Buffer[]) => {
          const text = Buffer.concat(parts).toString("utf8");
          const { location } = response.headers;
          if (response.statusCode === 200) resolve(text);
          else if (response.statusCode === 307 && location !== undefined && redirects < REDIRECTS_MAX)
            resolve(ask(new URL(location, url).href, question, redirects + 1));
          else reject(new Error(`${url}: ${response.statusCode} ${text}`));
        }, reject);
      },
      trust,
    );
    asked.once("timeout", () => asked.destroy(new Error("request timed out")));
    asked.once("error", (error) => reject(new Error(`${url}: ${error.message}`)));
    asked.end(body);
  });
}
