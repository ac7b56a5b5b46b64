// A mock of Boulder, the server of Let's Encrypt, with the errors and limits that Pebble lacks. Its statuses, problem types and
// order of checks follow Boulder's wfe2 package, and its limits https://letsencrypt.org/docs/rate-limits/.
import { createPublicKey, randomUUID, X509Certificate } from "node:crypto";
import { calculateJwkThumbprint, type FlattenedJWSInput, flattenedVerify, type JWK } from "jose";
import { createCa, signRequest } from "../../../../../src/http/ca.ts";
import type { Fetch } from "../../../../../src/http/outgoing/fetch.ts";

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;
export const UNPAUSE_LINK = `https://portal.boulder.invalid/unpause?jwt=${"x".repeat(700)}`;

const LIMITS = {
  orders: { count: 300, periodMs: 3 * HOUR },
  domain: { count: 50, periodMs: 7 * DAY },
  duplicates: { count: 5, periodMs: 7 * DAY },
  failures: { count: 5, periodMs: HOUR },
};
type Limit = keyof typeof LIMITS;

interface Account {
  readonly url: string;
  jwk: JWK;
  status: "valid" | "deactivated" | "revoked";
}

interface Order {
  readonly host: string;
  readonly account: Account;
  readonly replaces: string | undefined;
  readonly at: number;
  status: "pending" | "ready" | "processing" | "valid" | "invalid";
  error?: object;
  certificate?: Issued;
}

interface Issued {
  readonly id: string;
  readonly pem: string;
  readonly x509: X509Certificate;
  readonly order: Order;
  /** The reason's code. */
  revoked?: number;
}

interface Signed {
  readonly url: string;
  readonly jwk: JWK;
  readonly account: Account | undefined;
  readonly payload: Readonly<Record<string, never>>;
}

export function problem(status: number, type: string, detail: string, retryAfter?: string): Response {
  const headers = retryAfter === undefined ? {} : { "retry-after": retryAfter };
  return Response.json({ type: `urn:ietf:params:acme:error:${type}`, detail }, { status, headers });
}

export class Boulder {
  readonly accounts: Account[] = [];
  readonly orders: Order[] = [];
  readonly issued: Issued[] = [];
  readonly paused = new Set<string>();
  /** The limits that have refused an order. */
  readonly exceeded: Limit[] = [];
  /** The type of the problem with which a host's validation fails. */
  validate: (host: string, thumbprint: string) => string | undefined = () => undefined;
  /** Replaces a response. It can call `respond` to let the request take effect. */
  intercept: (resource: string, respond: () => Promise<Response>) => Promise<Response> = (_, respond) =>
    respond();
  readonly #now: () => number;
  readonly #nonces = new Set<string>();
  /** By limit and key: when the token bucket is full again. */
  readonly #buckets = new Map<string, number>();
  readonly #ca: ReturnType<typeof createCa>;

  constructor(now: () => number) {
    this.#now = now;
    this.#ca = createCa("Boulder", now());
  }

  readonly fetch: Fetch = async (address, { method, body }) => {
    const url = new URL(address);
    const [, resource = "", id = ""] = url.pathname.split("/");
    const respond = () =>
      (method === "POST" ? this.#post(url, resource, id, String(body)) : this.#get(url, resource, id)).catch(
        (thrown) => (thrown instanceof Response ? thrown : Promise.reject(thrown)),
      );
    const response = await this.intercept(resource, respond);
    const nonce = randomUUID();
    this.#nonces.add(nonce);
    // A 503 comes from the load balancer.
    if (method !== "GET" && response.status !== 503) response.headers.set("replay-nonce", nonce);
    return response;
  };

  forgetNonces(): void {
    this.#nonces.clear();
  }

  async #get({ origin }: URL, resource: string, id: string): Promise<Response> {
    if (resource === "newNonce") return new Response();
    if (resource === "renewalInfo") {
      const [start, end] = this.#windowOf(id).map((at) => new Date(at));
      return Response.json({ suggestedWindow: { start, end } }, { headers: { "retry-after": "21600" } });
    }
    const resources = ["newNonce", "newAccount", "newOrder", "revokeCert", "keyChange", "renewalInfo"];
    return Response.json(Object.fromEntries(resources.map((name) => [name, `${origin}/${name}`])));
  }

  #windowOf(id: string): readonly [start: number, end: number] {
    const issued = this.issued.find((each) => each.id === id);
    if (issued === undefined) throw problem(404, "malformed", "unknown certificate");
    if (issued.revoked !== undefined) return [this.#now() - HOUR, this.#now() - HOUR / 2];
    const expiresAt = Date.parse(issued.x509.validTo);
    const lifetimeMs = expiresAt - Date.parse(issued.x509.validFrom);
    const idealAt = expiresAt - lifetimeMs / 3;
    return [idealAt - lifetimeMs / 100, idealAt + lifetimeMs / 100];
  }

  async #post(url: URL, resource: string, id: string, body: string): Promise<Response> {
    const request = await this.#verify(url.href, JSON.parse(body));
    if (resource === "newAccount") return this.#newAccount(request);
    if (resource === "revokeCert") return this.#revoke(request);
    const { account } = request;
    if (account === undefined) throw problem(400, "malformed", "the request has no key ID");
    if (resource === "keyChange") return await this.#changeKey(account, request);
    if (resource === "newOrder") return this.#newOrder(account, request);
    const order = this.orders[Number(id)];
    if (order?.account !== account) throw problem(404, "malformed", "no such order");
    if (resource === "certificate") return new Response(order.certificate?.pem);
    if (resource === "challenge" && order.status === "pending") await this.#validate(order);
    if (resource === "finalize") await this.#finalize(order, String(request.payload.csr));
    if (resource === "order" && order.status === "processing") {
      order.status = "valid";
      return Response.json({ status: "processing" }, { headers: { "retry-after": "3" } });
    }
    if (resource !== "authorization") return this.#render(order, url.origin);
    const status = order.status === "pending" || order.status === "invalid" ? order.status : "valid";
    const challenge = { type: "http-01", url: `${url.origin}/challenge/${id}`, error: order.error };
    return Response.json({ status, challenges: [{ type: "dns-01", url: "" }, challenge] });
  }

  async #verify(url: string, jws: FlattenedJWSInput, isInner = false): Promise<Signed> {
    const header = JSON.parse(Buffer.from(jws.protected ?? "", "base64url").toString());
    if (!isInner && !this.#nonces.delete(header.nonce)) throw problem(400, "badNonce", "invalid nonce");
    const account = this.accounts.find((each) => each.url === header.kid);
    if (account !== undefined && account.status !== "valid")
      throw problem(403, "unauthorized", `the account is ${account.status}`);
    const jwk = account?.jwk ?? header.jwk;
    const verified = await flattenedVerify(jws, { ...jwk }).catch(() => undefined);
    if (verified === undefined || header.url !== url) throw problem(400, "malformed", "invalid signature");
    return { url, jwk, account, payload: JSON.parse(Buffer.from(verified.payload).toString() || "{}") };
  }

  #newAccount({ url, jwk, payload }: Signed): Response {
    let account = this.accounts.find((each) => each.jwk.x === jwk.x);
    if (account !== undefined && account.status !== "valid")
      throw problem(403, "unauthorized", `the account of this key is ${account.status}`);
    if (account === undefined) {
      if (payload.onlyReturnExisting) throw problem(400, "accountDoesNotExist", "this key has no account");
      if (!payload.termsOfServiceAgreed) throw problem(400, "malformed", "the terms are not accepted");
      if (/@example\.(com|net|org)$/.test(String(payload.contact)))
        throw problem(400, "invalidContact", "the contact has a forbidden domain");
      account = { url: new URL(`/account/${this.accounts.length}`, url).href, jwk, status: "valid" };
      this.accounts.push(account);
    }
    return Response.json({ status: "valid" }, { headers: { location: account.url } });
  }

  async #changeKey(account: Account, { url, payload }: Signed): Promise<Response> {
    const inner = await this.#verify(url, payload as never, true);
    const { account: named, oldKey } = inner.payload as { account?: string; oldKey?: JWK };
    if (named !== account.url || oldKey?.x !== account.jwk.x)
      throw problem(400, "malformed", "wrong account");
    if (this.accounts.some(({ jwk }) => jwk.x === inner.jwk.x)) throw problem(409, "conflict", "key in use");
    account.jwk = inner.jwk;
    return Response.json({ status: "valid" });
  }

  #newOrder(account: Account, { url, payload }: Signed): Response {
    const { identifiers, replaces } = payload as { identifiers?: { value: string }[]; replaces?: string };
    const host = identifiers?.[0]?.value ?? "";
    if (this.paused.has(host)) throw problem(429, "rateLimited", `${host} is paused; visit ${UNPAUSE_LINK}`);
    if (replaces === undefined || !this.#isExempt(account, replaces)) {
      const isRenewal = this.#wasIssued(host);
      this.#check("failures", host);
      this.#check("duplicates", host);
      if (!isRenewal) this.#check("domain", domainOf(host));
      if (!isRenewal) this.#check("orders", account.url);
      if (!isRenewal) this.#spend("orders", account.url);
    }
    const order: Order = { host, account, replaces, at: this.#now(), status: "pending" };
    this.orders.push(order);
    return this.#render(order, new URL(url).origin);
  }

  #isExempt(account: Account, replaces: string): boolean {
    const [start, end] = this.#windowOf(replaces);
    if (this.orders.some((each) => each.replaces === replaces && each.status !== "invalid"))
      throw problem(409, "alreadyReplaced", "the certificate has a replacement order");
    if (this.issued.find(({ id }) => id === replaces)?.order.account !== account)
      throw problem(403, "unauthorized", "another account has ordered the certificate");
    return start <= this.#now() && this.#now() < end;
  }

  #wasIssued(host: string): boolean {
    return this.issued.some(({ order }) => order.host === host && order.at > this.#now() - 120 * DAY);
  }

  #check(limit: Limit, key: string): void {
    const { count, periodMs } = LIMITS[limit];
    const waitMs = (this.#buckets.get(limit + key) ?? 0) + periodMs / count - periodMs - this.#now();
    if (waitMs <= 0) return;
    this.exceeded.push(limit);
    throw problem(429, "rateLimited", `too many ${limit}`, String(Math.ceil(waitMs / 1_000)));
  }

  #spend(limit: Limit, key: string): void {
    const { count, periodMs } = LIMITS[limit];
    this.#buckets.set(
      limit + key,
      Math.max(this.#buckets.get(limit + key) ?? 0, this.#now()) + periodMs / count,
    );
  }

  async #validate(order: Order): Promise<void> {
    const type = this.validate(order.host, await calculateJwkThumbprint(order.account.jwk));
    order.status = type === undefined ? "ready" : "invalid";
    if (type === undefined) return;
    order.error = { type: `urn:ietf:params:acme:error:${type}`, detail: `${type} problem of ${order.host}` };
    this.#spend("failures", order.host);
  }

  async #finalize(order: Order, csr: string): Promise<void> {
    if (order.status !== "ready") throw problem(403, "orderNotReady", `the order is ${order.status}`);
    const { host } = order;
    const ca = await this.#ca;
    const request = Buffer.from(csr, "base64url");
    if (!request.includes(host)) throw problem(400, "badCSR", "the request is for other names");
    const subject = { name: host, hosts: [host], days: 90 };
    const pem = await signRequest(ca, request.toString("base64"), subject, this.#now());
    if (!this.#wasIssued(host)) this.#spend("domain", domainOf(host));
    this.#spend("duplicates", host);
    const x509 = new X509Certificate(pem);
    order.certificate = { id: idOf(x509.raw), pem: pem + ca.cert, x509, order };
    order.status = "processing";
    this.issued.push(order.certificate);
  }

  #revoke({ jwk, payload }: Signed): Response {
    const issued = this.issued.find(({ x509 }) => x509.raw.toString("base64url") === payload.certificate);
    if (!issued?.x509.publicKey.equals(createPublicKey({ key: jwk, format: "jwk" })))
      throw problem(403, "unauthorized", "the key is not the certificate's");
    if (issued.revoked === 1) throw problem(400, "alreadyRevoked", "the certificate is revoked");
    issued.revoked = Number(payload.reason);
    return new Response();
  }

  #render(order: Order, origin: string): Response {
    const urlOf = (resource: string) => `${origin}/${resource}/${this.orders.indexOf(order)}`;
    const { status } = order;
    const certificate = status === "valid" ? urlOf("certificate") : undefined;
    return Response.json(
      { status, authorizations: [urlOf("authorization")], finalize: urlOf("finalize"), certificate },
      { headers: { location: urlOf("order") } },
    );
  }
}

function domainOf(host: string): string {
  return /[^.]+\.(co\.uk|github\.io|[^.]+)$/.exec(host)?.[0] ?? host;
}

/** It reads the DER itself, so that it checks the client's encoding. The serial number follows the version. */
function idOf(der: Buffer): string {
  const serial = der.subarray(15, 15 + der.readUInt8(14));
  const keyIdAt = der.indexOf("0603551d23041830168014", 0, "hex") + 11;
  return [der.subarray(keyIdAt, keyIdAt + 20), serial].map((bytes) => bytes.toString("base64url")).join(".");
}
