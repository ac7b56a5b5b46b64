// The credentials and TLS settings for requests to masters and agents.
import { authorizationHeaders, formatAuthorization } from "../../contract/auth/authorization-header.ts";
import { type Trust, trustFromEnvironment } from "../../http/client.ts";

/**
 * Credentials and TLS settings. Omitted fields default to the environment variables `TEPUI_TOKEN`, `TEPUI_PRINCIPAL`
 * with `TEPUI_SECRET`, and `TEPUI_CA`.
 */
export interface Identity {
  /** Enables HTTPS: the cluster's CA certificate and an optional client certificate, in PEM format. */
  readonly tls?: Trust;
  /** A bearer token: either from `tepui tokens create`, or a JSON Web Token that the masters can verify. */
  readonly token?: string;
  /** HTTP Basic credentials, as listed in the masters' credentials file. */
  readonly credentials?: { readonly principal: string; readonly secret: string };
}

export function identityHeaders({ token, credentials }: Identity): Readonly<Record<string, string>> {
  if (token !== undefined)
    return authorizationHeaders(formatAuthorization({ kind: "bearer", token: token.trim() }));
  if (credentials === undefined) return authorizationHeaders();
  return authorizationHeaders(formatAuthorization({ kind: "basic", ...credentials }));
}

/** Returns null for plain HTTP. */
export function identityTrust({ tls }: Identity): Trust | null {
  return tls ?? trustFromEnvironment();
}
