// Verifies tokens from the OpenID Connect provider. Its keys are fetched for the first token, and again when a token
// has an unknown key id.
import type { Caller } from "../access/callers.ts";
import type { Claims } from "../access/claims.ts";
import { callerOfPerson, type PeopleRules } from "../access/people.ts";
import type { Tracer } from "../kernel/ports.ts";
import { BY_KEY_PAIR, CLOCK_TOLERANCE_SECONDS } from "./jwt.ts";

export interface SignInSettings extends PeopleRules {
  /** The `iss` claim of the provider's tokens. */
  readonly issuer: string;
  /** This cluster's client id at the provider. */
  readonly clientId: string;
}

type Verify = (token: string) => Promise<Claims>;

/** @returns a function that maps a token to its principal, or to null if the token is invalid or from another issuer */
export function openSignIn(
  settings: SignInSettings,
  tracer: Tracer,
): (token: string) => Promise<Caller | null> {
  let verifying: Promise<Verify> | null = null;
  return async (token) => {
    const { decodeJwt, errors } = await import("jose");
    try {
      if (decodeJwt(token).iss !== settings.issuer) return null;
    } catch {
      return null;
    }
    try {
      verifying ??= verifierOf(settings);
      const verify = await verifying;
      return callerOfPerson(await verify(token), settings);
    } catch (error) {
      const isOfToken = error instanceof errors.JOSEError && !(error instanceof errors.JWKSTimeout);
      if (isOfToken) return null;
      verifying = null;
      tracer.warn("OpenID Connect provider unavailable", { issuer: settings.issuer, reason: String(error) });
      return null;
    }
  };
}

async function verifierOf({ issuer, clientId }: SignInSettings): Promise<Verify> {
  const { createRemoteJWKSet, jwtVerify } = await import("jose");
  const provider = await discoverProvider(issuer, clientId);
  const keys = createRemoteJWKSet(new URL(String(provider.serverMetadata().jwks_uri)));
  const checks = {
    ...{ issuer, audience: clientId, algorithms: BY_KEY_PAIR, clockTolerance: CLOCK_TOLERANCE_SECONDS },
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
  const execute = isOnThisMachine(url) ? [allowInsecureRequests] : [];
  return await discovery(url, clientId, undefined, None(), { execute });
}

export function isOnThisMachine({ protocol, hostname }: URL): boolean {
  return protocol === "http:" && /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(hostname);
}
