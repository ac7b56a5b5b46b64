// Authentication on a master. It accepts principals from its credentials file, tokens that the cluster issued, and JSON
// Web Tokens.

import type { Authenticator } from "../../access/authenticator.ts";
import { principalFromClaims } from "../../access/claims.ts";
import { createMembershipLookup } from "../../access/memberships.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { type AccessFiles, type AccessPaths, digest, watchAccessFiles } from "./access-files.ts";
import { verifyJwt } from "./jwt.ts";
import { createCertificateCheck } from "./known-certificates.ts";
import { createOidcVerifier, type OidcSettings } from "./oidc.ts";
import { withPrincipalCache } from "./principal-cache.ts";

export interface MasterAccessConfig {
  readonly paths: AccessPaths;
  /** The OpenID Connect provider for users. */
  readonly signIn?: OidcSettings;
  /** Which kinds of client must authenticate. */
  readonly requiresAuthentication: {
    readonly readonly: boolean;
    readonly readwrite: boolean;
    readonly frameworks: boolean;
    readonly agents: boolean;
  };
}

export const NO_AUTHENTICATION: MasterAccessConfig = {
  paths: {},
  requiresAuthentication: { readonly: false, readwrite: false, frameworks: false, agents: false },
};

/** @throws Error that names the invalid file and the problem */
export function openMasterAccess({ paths }: MasterAccessConfig, logger: Logger): Promise<AccessFiles> {
  return watchAccessFiles(paths, logger);
}

export function createMasterAuthenticator(
  files: AccessFiles,
  master: Master,
  signIn: OidcSettings | undefined,
  logger: Logger,
): Authenticator {
  const verifyOidcToken = signIn === undefined ? null : createOidcVerifier(signIn, logger);
  return {
    digest,
    credentials: files.credentials,
    findToken(id) {
      const token = master.state().tokens.get(id);
      return token === undefined || (token.expiry !== null && token.expiry <= master.now()) ? null : token;
    },
    withMemberships: createMembershipLookup(() => master.state()),
    isCertificateValid: createCertificateCheck(master),
    verifyJwt: withPrincipalCache(async (token) => {
      const key = files.jwtKey();
      const claims = key === null ? null : await verifyJwt(token, key);
      const principal = claims === null ? null : principalFromClaims(claims);
      // Executor tokens are valid only on their agent.
      if (principal !== null) return principal.executor === undefined ? principal : null;
      return verifyOidcToken === null ? null : await verifyOidcToken(token);
    }),
  };
}
