// The operations of ACME (RFC 8555, section 7) and of its renewal information (RFC 9773).
import { X509Certificate } from "node:crypto";
import { authorityKeyIdOf, requestServerCertificate } from "../../../../http/ca.ts";
import type { Fetch } from "../../../../http/outgoing/fetch.ts";
import type { TlsSettings } from "../../../../http/outgoing/model.ts";
import { err, ok } from "../../../../kernel/result.ts";
import type { PlatformClock } from "../../../sdk/index.ts";
import { type Account, type AcmeServer, type Issuer, publicJwkOf, type RenewalInfo } from "../http/acme.ts";
import type { Certificate } from "../http/certificate.ts";
import { AcmeError, errorOfChallenge, failureOf, type Problem, quote } from "./errors.ts";
import { type Reply, Session, type Signer, sign } from "./session.ts";

interface Order {
  readonly status: string;
  readonly authorizations: readonly string[];
  readonly finalize: string;
  readonly certificate?: string;
  readonly error?: Problem;
}

interface Authorization {
  readonly status: string;
  readonly challenges: readonly { readonly type: string; readonly url: string; readonly error?: Problem }[];
}

/** RFC 5280, section 5.3.1. */
const KEY_COMPROMISE = 1;

export function createIssuer(createFetch: (tls: TlsSettings) => Fetch, clock: PlatformClock): Issuer {
  // A new client reads all of the system's CAs.
  let client: { readonly ca: string | undefined; readonly fetch: Fetch } | undefined;
  function run<Value>({ directory, ca }: AcmeServer, operation: (session: Session) => Promise<Value>) {
    if (client === undefined || client.ca !== ca) client = { ca, fetch: createFetch(ca ? { ca: [ca] } : {}) };
    const session = new Session(directory, client.fetch, clock);
    return operation(session).then(ok, (error) => err(failureOf(error)));
  }
  return {
    register: (account) => run(account, (session) => register(session, account)),
    changeKey: (account, nextKey) => run(account, (session) => changeKey(session, account.key, nextKey)),
    order: (account, host, replaces) => run(account, (session) => order(session, account, host, replaces)),
    renewalInfo: (server, certificate) => run(server, (session) => renewalInfo(session, certificate)),
    revoke: (server, certificate) => run(server, (session) => revoke(session, certificate)),
  };
}

function ignoring(isHarmless: (error: AcmeError) => boolean): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof AcmeError && isHarmless(error))) throw error;
  };
}

/** The server's response for a revoked or deactivated account is `unauthorized`. */
async function findAccount(session: Session, key: string, payload: object): Promise<Reply> {
  const reply = await session.post(await session.urlOf("newAccount"), { key }, payload).catch((error) => {
    throw error.type === "unauthorized" ? new AcmeError(error.message, { cause: "account" }) : error;
  });
  const { status } = JSON.parse(reply.text);
  if (status !== "valid") throw new AcmeError(`the ACME account is ${status}`, { cause: "account" });
  return reply;
}

async function register(session: Session, { key, email }: Account): Promise<Signer> {
  const contact = [`mailto:${email}`];
  const { text, location } = await findAccount(session, key, { contact, termsOfServiceAgreed: true });
  const signer = { key, kid: location };
  // Let's Encrypt stores no contacts, and returns none.
  const stored: readonly string[] = JSON.parse(text).contact ?? contact;
  if (stored.join() !== contact.join()) await session.post(location, signer, { contact });
  return signer;
}

/** It can be repeated: after a change whose response was lost, the old key has no account. */
async function changeKey(session: Session, key: string, nextKey: string): Promise<void> {
  const account = await findAccount(session, key, { onlyReturnExisting: true }).catch(
    ignoring(({ cause, type }) => cause === "account" || type === "accountDoesNotExist"),
  );
  if (account === undefined) return;
  const url = await session.urlOf("keyChange");
  const kid = account.location;
  const change = await sign({ key: nextKey }, { url }, { account: kid, oldKey: publicJwkOf(key) });
  // 409 means that the next key has an account already.
  await session.post(url, { key, kid }, change).catch(ignoring(({ status }) => status === 409));
}

async function order(
  session: Session,
  account: Account,
  host: string,
  replaces: Certificate | undefined,
): Promise<string> {
  const signer = await register(session, account);
  const { text, location } = await createOrder(session, signer, host, replaces && idOf(replaces));
  const { authorizations, finalize }: Order = JSON.parse(text);
  for (const url of authorizations) await authorize(session, signer, url);
  await session.poll(location, signer, "pending");
  const { request, key } = await requestServerCertificate(host);
  // A retry gets this error if the server has accepted the first attempt.
  await session
    .post(finalize, signer, { csr: request.toString("base64url") })
    .catch(ignoring(({ type }) => type === "orderNotReady"));
  const { certificate, error = {} } = await session.poll<Order>(location, signer, "processing");
  if (certificate === undefined) throw new Error(quote(error));
  return `${(await session.post(certificate, signer)).text}\n${key}`;
}

/** The server refuses `replaces` if another order has replaced the certificate, or if another account has ordered it. */
async function createOrder(session: Session, signer: Signer, host: string, replaces: string | undefined) {
  const url = await session.urlOf("newOrder");
  const identifiers = [{ type: "dns", value: host }];
  const mayReplace = replaces !== undefined && (await session.find("renewalInfo")) !== undefined;
  const isRefusal = ({ status }: AcmeError) => status >= 400 && status < 429;
  const replacement = mayReplace
    ? await session.post(url, signer, { identifiers, replaces }).catch(ignoring(isRefusal))
    : undefined;
  return replacement ?? (await session.post(url, signer, { identifiers }));
}

/** The proxies compute the response to a challenge, so nothing has to be prepared. */
async function authorize(session: Session, signer: Signer, url: string): Promise<void> {
  const challengeOf = ({ challenges }: Authorization) => challenges.find(({ type }) => type === "http-01");
  const first: Authorization = JSON.parse((await session.post(url, signer)).text);
  if (first.status === "valid") return;
  const challenge = challengeOf(first);
  if (challenge === undefined) throw new Error("the ACME server offers no HTTP-01 challenge");
  await session.post(challenge.url, signer, {});
  const last = await session.poll<Authorization>(url, signer, "pending");
  if (last.status !== "valid") throw errorOfChallenge(challengeOf(last)?.error ?? {});
}

async function renewalInfo(session: Session, certificate: Certificate): Promise<RenewalInfo> {
  const url = await session.find("renewalInfo");
  const id = idOf(certificate);
  if (url === undefined || id === undefined) return { window: undefined, retryAfterMs: 0 };
  const { text, retryAfterMs } = await session.get(`${url.replace(/\/$/, "")}/${id}`);
  const { suggestedWindow } = JSON.parse(text);
  const window = { start: Date.parse(suggestedWindow?.start), end: Date.parse(suggestedWindow?.end) };
  if (!(window.start < window.end)) throw new Error("the ACME server has sent an invalid renewal window");
  return { window, retryAfterMs };
}

/** The certificate's own key signs the request. That proves the compromise, and needs no working account. */
async function revoke(session: Session, { chain, key }: Certificate): Promise<void> {
  const certificate = new X509Certificate(chain).raw.toString("base64url");
  await session
    .post(await session.urlOf("revokeCert"), { key }, { certificate, reason: KEY_COMPROMISE })
    .catch(ignoring(({ type }) => type === "alreadyRevoked"));
}

/** RFC 9773, section 4.1. In DER, a positive serial number with its first bit set starts with a zero byte. */
function idOf({ chain }: Certificate): string | undefined {
  const { raw, serialNumber } = new X509Certificate(chain);
  const keyId = authorityKeyIdOf(raw);
  const serial = /^[0-7]/.test(serialNumber) ? serialNumber : `00${serialNumber}`;
  return keyId && [keyId, serial].map((hex) => Buffer.from(hex, "hex").toString("base64url")).join(".");
}
