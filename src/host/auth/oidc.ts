// Verifies tokens from the OpenID Connect provider. Its keys are fetched for the first token, and again when a token
// has an unknown key id.

import type { ClientAuth } from "openid-client";
import type { Claims } from "../../access/claims.ts";
import { type OidcRules, principalFromIdToken } from "../../access/oidc.ts";
import type { Principal } from "../../access/principal.ts";
import type { Fetch } from "../../http/outgoing/fetch.ts";
import type { Logger } from "../../kernel/ports.ts";
import { ASYMMETRIC_ALGORITHMS, CLOCK_TOLERANCE_SECONDS } from "./jwt.ts";

export interface OidcClient {
  /** The `iss` claim of the provider's tokens. */
  readonly issuer: string;
  /** This cluster's client id at the provider. */
  readonly clientId: string;
  /** Used only to log in. Masters publish theirs, so it must not be confidential (RFC 8252, section 8.5). */
  readonly clientSecret?: string | undefined;
  /** The port of the loopback redirect URI. Defaults to any free port. */
  readonly redirectPort?: number | undefined;
  /** What a login requests besides `openid`. Defaults to `email` and `profile`. */
  readonly scopes?: readonly string[] | undefined;
}

export interface OidcSettings extends OidcRules, OidcClient {}

type Verify = (token: string) => Promise<Claims>;

/** @returns a function that maps a token to its principal, or to null if the token is invalid or from another issuer */
export function createOidcVerifier(
  settings: OidcSettings,
  logger: Logger,
): (token: string) => Promise<Principal | null> {
  let verifier: Promise<Verify> | null = null;
  let fetch: Promise<Fetch> | null = null;
  return async (token) => {
    const { decodeJwt, errors } = await import("jose");
    try {
      if (decodeJwt(token).iss !== settings.issuer) return null;
    } catch {
      return null;
    }
    try {
      fetch ??= loadFetch();
      verifier ??= fetch.then((loaded) => loadVerifier(settings, loaded));
      const verify = await verifier;
      return principalFromIdToken(await verify(token), settings);
    } catch (error) {
      // jose uses its generic error code if the provider returns no key set.
      const isInvalidToken = error instanceof errors.JOSEError && error.code !== errors.JOSEError.code;
      if (isInvalidToken) return null;
      verifier = null;
      logger.warn("OpenID Connect provider unavailable", { issuer: settings.issuer, reason: String(error) });
      return null;
    }
  };
}

/** Loaded on demand, because most commands that import this file never contact the provider. */
export async function loadFetch(): Promise<Fetch> {
  const { createFetch } = await import("../../http/outgoing/fetch.ts");
  return createFetch(process.env);
}

async function loadVerifier({ issuer, clientId }: OidcSettings, fetch: Fetch): Promise<Verify> {
  const { createRemoteJWKSet, customFetch, jwtVerify } = await import("jose");
  const provider = await discoverProvider({ issuer, clientId }, fetch);
  const keys = createRemoteJWKSet(new URL(String(provider.serverMetadata().jwks_uri)), {
    [customFetch]: fetch,
  });
  const checks = {
    issuer,
    audience: clientId,
    algorithms: ASYMMETRIC_ALGORITHMS,
    clockTolerance: CLOCK_TOLERANCE_SECONDS,
    requiredClaims: ["exp", "sub"],
  };
  return async (token) => (await jwtVerify(token, keys, checks)).payload;
}

/**
 * Fetches the provider's metadata. Plain HTTP is allowed only on loopback, because forged metadata would allow
 * impersonating any user.
 */
export async function discoverProvider({ issuer, clientId, clientSecret }: OidcClient, fetch: Fetch) {
  const { allowInsecureRequests, customFetch, discovery } = await import("openid-client");
  const url = new URL(issuer);
  const execute = isLoopbackHttp(url) ? [allowInsecureRequests] : [];
  const authentication = await clientAuthentication(clientSecret);
  return await discovery(url, clientId, undefined, authentication, { execute, [customFetch]: fetch });
}

/** Prefers client_secret_post, because providers disagree on how client_secret_basic encodes special characters. */
async function clientAuthentication(secret: string | undefined): Promise<ClientAuth> {
  const { ClientSecretBasic, ClientSecretPost, None } = await import("openid-client");
  if (secret === undefined) return None();
  return (server, client, body, headers) => {
    const hasPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post") === true;
    return (hasPost ? ClientSecretPost : ClientSecretBasic)(secret)(server, client, body, headers);
  };
}

export function isLoopbackHttp({ protocol, hostname }: URL): boolean {
  return protocol === "http:" && /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname);
}
