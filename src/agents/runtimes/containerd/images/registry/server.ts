// The client for one registry endpoint. It authenticates requests and converts error responses to RegistryFailures.
import { REGISTRY_TEXT_BYTES_MAX } from "../../../limits.ts";
import type { Reference } from "../reference.ts";
import { authorize, readChallenge } from "./authorization.ts";
import { type Credentials, credentialsFor } from "./docker-config.ts";
import type { Endpoint } from "./endpoints.ts";
import { RegistryFailure } from "./failure.ts";
import { type Answer, ask } from "./request.ts";

export interface ServerOptions {
  readonly endpoint: Endpoint;
  readonly reference: Reference;
  /** See `credentialsFor`. */
  readonly dockerConfig: string | null;
  readonly signal: AbortSignal;
}

export class Server {
  readonly endpoint: Endpoint;
  readonly #options: ServerOptions;
  #authorization: string | null = null;

  constructor(options: ServerOptions) {
    this.endpoint = options.endpoint;
    this.#options = options;
  }

  /**
   * Rejects with a RegistryFailure unless the request succeeds.
   * @param path relative to the repository
   * @param subject describes the resource in error messages
   */
  async get(path: string, what: string, headers: Readonly<Record<string, string>>): Promise<Answer> {
    const first = await this.#ask(path, headers);
    if (first.status !== 401) return await this.#accepted(first, what);
    first.body.drop();
    const credentials = await this.#credentials();
    const challenge = readChallenge(first.headers["www-authenticate"] ?? "");
    const { reference, signal } = this.#options;
    const { url, tls } = this.endpoint;
    const asker = { url, repository: reference.repository, credentials, tls, signal };
    this.#authorization = challenge === null ? null : await authorize(challenge, asker);
    if (this.#authorization === null) throw this.#forbidden(credentials);
    const second = await this.#ask(path, headers);
    if (second.status !== 401 && second.status !== 403) return await this.#accepted(second, what);
    second.body.drop();
    throw this.#forbidden(credentials);
  }

  #ask(path: string, headers: Readonly<Record<string, string>>): Promise<Answer> {
    const { endpoint, reference, signal } = this.#options;
    const { registry, repository } = reference;
    // As in containerd, `ns` identifies the upstream registry to a mirror that serves several.
    const namespace = endpoint.host === registry ? "" : `?ns=${encodeURIComponent(registry)}`;
    const authorization = this.#authorization === null ? {} : { authorization: this.#authorization };
    return ask({
      url: `${endpoint.url}/${repository}/${path}${namespace}`,
      headers: { ...endpoint.headers, ...headers, ...authorization },
      tls: endpoint.tls,
      signal,
    });
  }

  async #credentials(): Promise<Credentials | null> {
    try {
      return await credentialsFor(this.endpoint.host, this.#options.dockerConfig);
    } catch (error) {
      throw new RegistryFailure(
        `cannot read credentials for ${this.endpoint.host}: ${(error as Error).message}`,
        false,
      );
    }
  }

  #forbidden(credentials: Credentials | null): RegistryFailure {
    const { host } = this.endpoint;
    if (credentials === null) {
      return new RegistryFailure(
        `${host} requires authentication, but the agent's Docker configuration has no credentials for it`,
        false,
      );
    }
    const who = credentials.kind === "password" ? `"${credentials.user}"` : "the agent's credentials";
    return new RegistryFailure(`${host} denied access for ${who}`, false);
  }

  async #accepted(answer: Answer, what: string): Promise<Answer> {
    const { status, body } = answer;
    if (status === 200 || status === 206) return answer;
    const { host } = this.endpoint;
    const told = toldReason(await body.whole(REGISTRY_TEXT_BYTES_MAX));
    if (status === 403) throw new RegistryFailure(`${host} denied access${told}`, false);
    if (status === 404) throw new RegistryFailure(`${host} has no ${what}`, false);
    const isPassing = status >= 500 || status === 429 || status === 408;
    throw new RegistryFailure(`${host} responded with status ${status}${told}`, isPassing);
  }
}

/** Registries send the error message as JSON; other servers send plain text. */
function toldReason(body: Buffer | null): string {
  const text = (body ?? "").toString().trim();
  try {
    const { message } = JSON.parse(text).errors[0];
    return typeof message === "string" ? `: ${message}` : "";
  } catch {
    return /^[\x20-\x7e]{1,200}$/.test(text) ? `: ${text}` : "";
  }
}
