// The requests of one operation on an ACME server (RFC 8555, section 6): signatures, nonces, and retries of temporary errors.

import { createPrivateKey } from "node:crypto";
import { OutgoingError } from "../../../../http/outgoing/errors.ts";
import type { Fetch } from "../../../../http/outgoing/fetch.ts";
import { retryAfterMsOf } from "../../../../http/outgoing/retry-after.ts";
import { backoffMs } from "../../../../kernel/concurrency/backoff.ts";
import type { PlatformClock } from "../../../sdk/index.ts";
import { publicJwkOf } from "../http/acme.ts";
import { AcmeError, errorOfResponse } from "./errors.ts";
import {
  ACME_ATTEMPTS_MAX,
  ACME_OPERATION_MS_MAX,
  ACME_POLL_MS_MAX,
  ACME_POLL_MS_MIN,
  ACME_REQUEST_MS_MAX,
  ACME_RETRY_MS_MAX,
  ACME_RETRY_MS_MIN,
} from "./limits.ts";

/** Without an account's URL, a request carries the public key. */
export interface Signer {
  readonly key: string;
  readonly kid?: string;
}

export interface Reply {
  readonly text: string;
  readonly location: string;
  readonly retryAfterMs: number;
}

type Resource = "newNonce" | "newAccount" | "newOrder" | "revokeCert" | "keyChange" | "renewalInfo";

/** Its methods reject with an AcmeError if the server refuses a request. */
export class Session {
  readonly #directoryUrl: string;
  readonly #fetch: Fetch;
  readonly #clock: PlatformClock;
  readonly #deadlineMs: number;
  #directory: Partial<Record<Resource, string>> | undefined;
  #nonce: string | undefined;

  constructor(directoryUrl: string, fetch: Fetch, clock: PlatformClock) {
    this.#directoryUrl = directoryUrl;
    this.#fetch = fetch;
    this.#clock = clock;
    this.#deadlineMs = clock.monotonicMs() + ACME_OPERATION_MS_MAX;
  }

  /** Undefined if the server does not have the resource. */
  async find(resource: Resource): Promise<string | undefined> {
    this.#directory ??= JSON.parse((await this.get(this.#directoryUrl)).text);
    return this.#directory?.[resource];
  }

  async urlOf(resource: Resource): Promise<string> {
    const url = await this.find(resource);
    if (url === undefined) throw new Error(`the directory ${this.#directoryUrl} has no ${resource}`);
    return url;
  }

  get(url: string): Promise<Reply> {
    return this.#retry(() => this.#send("GET", url));
  }

  /** Without a payload, the request reads the resource. */
  async post(url: string, signer: Signer, payload?: object): Promise<Reply> {
    const nonceUrl = await this.urlOf("newNonce");
    return await this.#retry(async () => {
      if (this.#nonce === undefined) await this.#send("HEAD", nonceUrl);
      const nonce = this.#nonce;
      this.#nonce = undefined;
      return await this.#send("POST", url, JSON.stringify(await sign(signer, { url, nonce }, payload)));
    });
  }

  /** Reads an order or an authorization until it leaves the status. */
  async poll<Value extends { readonly status: string }>(
    url: string,
    signer: Signer,
    status: string,
  ): Promise<Value> {
    for (let delayMs = ACME_POLL_MS_MIN; ; delayMs = Math.min(2 * delayMs, ACME_POLL_MS_MAX)) {
      const { text, retryAfterMs } = await this.post(url, signer);
      const value: Value = JSON.parse(text);
      if (value.status !== status) return value;
      if (!(await this.#wait(Math.max(retryAfterMs, delayMs))))
        throw new AcmeError("the ACME server has not finished the order in time", { cause: "unavailable" });
    }
  }

  async #retry(send: () => Promise<Reply>): Promise<Reply> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (error) {
        const isTemporary = error instanceof AcmeError && error.cause === "unavailable";
        if (!isTemporary || attempt === ACME_ATTEMPTS_MAX) throw error;
        const delayMs =
          error.type === "badNonce" ? 0 : backoffMs(attempt - 1, ACME_RETRY_MS_MIN, ACME_RETRY_MS_MAX);
        if (!(await this.#wait(Math.max(error.retryAfterMs, delayMs)))) throw error;
      }
    }
  }

  /** @returns false at once if the wait would pass the deadline */
  async #wait(delayMs: number): Promise<boolean> {
    if (this.#clock.monotonicMs() + delayMs > this.#deadlineMs) return false;
    return await new Promise((resolve) => this.#clock.after(delayMs, () => resolve(true)));
  }

  async #send(method: string, url: string, body?: string): Promise<Reply> {
    const headers = body === undefined ? {} : { "content-type": "application/jose+json" };
    const signal = AbortSignal.timeout(ACME_REQUEST_MS_MAX);
    const response = await this.#fetch(url, { method, headers, body, signal }).catch((error: Error) => {
      const isPermanent = error.cause instanceof OutgoingError && !error.cause.isTransient;
      throw new AcmeError(error.message, { cause: isPermanent ? "other" : "unavailable" });
    });
    const fields = Object.fromEntries(response.headers);
    this.#nonce = fields["replay-nonce"] ?? this.#nonce;
    const text = await response.text();
    const retryAfterMs = retryAfterMsOf(fields);
    if (!response.ok) throw errorOfResponse(response.status, text, retryAfterMs);
    return { text, location: fields.location ?? "", retryAfterMs };
  }
}

export async function sign({ key, kid }: Signer, header: object, payload?: object): Promise<object> {
  const { FlattenedSign } = await import("jose");
  const identity = kid === undefined ? { jwk: publicJwkOf(key) } : { kid };
  return await new FlattenedSign(Buffer.from(JSON.stringify(payload) ?? ""))
    .setProtectedHeader({ alg: "ES256", ...identity, ...header })
    .sign(createPrivateKey(key));
}
