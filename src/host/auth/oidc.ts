// Verifies tokens from the OpenID Connect provider. Its keys are fetched for the first token, and again when a token
// has an unknown key id.

import type { Claims } from "../../access/claims.ts";
import { type OidcRules, principalFromIdToken } from "../../access/oidc.ts";
import type { Principal } from "../../access/principal.ts";
import type { Logger } from "../../kernel/ports.ts";
import { ASYMMETRIC_ALGORITHMS, CLOCK_TOLERANCE_SECONDS } from "./jwt.ts";

export interface OidcSettings extends OidcRules {
  /** The `iss` claim of the provider's tokens. */
  readonly issuer: string;
  /** This cluster's client id at the provider. */
  readonly clientId: string;
}

type Verify = (token: string) => Promise<Claims>;

/** @returns a function that maps a token to its principal, or to null if the token is invalid or from another issuer */
export function createOidcVerifier(
  settings: OidcSettings,
  logger: Logger,
): (token: string) => Promise<Principal | null> {
  let verifier: Promise<Verify> | null = null;
  return async (token) => {
    const { decodeJwt, errors } = await import("jose");
    try {
      if (decodeJwt(token).iss !== settings.issuer) return null;
    } catch {
      return null;
    }
    try {
      verifier ??= loadVerifier(settings);
      const verify = await verifier;
      return principalFromIdToken(await verify(token), settings);
    } catch (error) {
      const isInvalidToken = error instanceof errors.JOSEError && !(error instanceof errors.JWKSTimeout);
      if (isInvalidToken) return null;
      verifier = null;
      logger.warn("OpenID Connect provider unavailable", { issuer: settings.issuer, reason: String(error) });
      return null;
    }
  };
}

async function loadVerifier({ issuer, clientId }: OidcSettings): Promise<Verify> {
  const { createRemoteJWKSet, jwtVerify } = await import("jose");
  const provider = await discoverProvider(issuer, clientId);
  const keys = createRemoteJWKSet(new URL(String(provider.serverMetadata().jwks_uri)));
  const checks = {
    ...{
      issuer,
      audience: clientId,
      algorithms: ASYMMETRIC_ALGORITHMS,
      clockTolerance: CLOCK_TOLERANCE_SECONDS,
    },
    requiredClaims: ["exp", "sub"],
  };
  return async (token) => (await jwtVerify(token, keys, checks)).payload;
}

/**
 * Fetches the provider's metadata. Plain HTTP is allowed only on loopback, because forged metadata would allow
 * impersonating any user.
 */
export async function discoverProvider(issuer: string, clientId: string) {
  const { allowInsecureRequests, discovery, None } = await import("openid-client");
  const url = new URL(issuer);
  const execute = isLoopbackHttp(url) ? [allowInsecureRequests] : [];
  return await discovery(url, clientId, undefined, None(), { execute });
}

export function isLoopbackHttp({ protocol, hostname }: URL): boolean {
  return protocol === "http:" && /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname);
}
