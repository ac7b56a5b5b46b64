// Authentication on a master. It accepts principals from its credentials file, tokens that the cluster issued, and JSON
// Web Tokens.
import { callerOfClaims } from "../access/claims.ts";
import type { Register } from "../access/identify.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { Master } from "../master/types.ts";
import { type AccessFiles, type AccessPaths, digest, watchAccessFiles } from "./access-files.ts";
import { remembering } from "./caller-memory.ts";
import { claimsOf } from "./jwt.ts";
import { certificatesAt } from "./known-certificates.ts";
import { openSignIn, type SignInSettings } from "./sign-in.ts";

export interface MasterAccessConfig {
  readonly paths: AccessPaths;
  /** The OpenID Connect provider for users. */
  readonly signIn?: SignInSettings;
  /** Which kinds of client must authenticate. */
  readonly asks: {
    readonly readonly: boolean;
    readonly readwrite: boolean;
    readonly frameworks: boolean;
    readonly agents: boolean;
  };
}

export const OPEN_TO_ALL: MasterAccessConfig = {
  paths: {},
  asks: { readonly: false, readwrite: false, frameworks: false, agents: false },
};

/** @throws Error that names the invalid file and the problem */
export function openMasterAccess({ paths }: MasterAccessConfig, tracer: Tracer): Promise<AccessFiles> {
  return watchAccessFiles(paths, tracer);
}

export function registerOf(
  files: AccessFiles,
  master: Master,
  signIn: SignInSettings | undefined,
  tracer: Tracer,
): Register {
  const personOf = signIn === undefined ? null : openSignIn(signIn, tracer);
  return {
    digest,
    credentials: files.credentials,
    tokenCalled(id) {
      const token = master.state().tokens.get(id);
      return token === undefined || (token.expiry !== null && token.expiry <= master.now()) ? null : token;
    },
    certificateHolds: certificatesAt(master),
    holderOf: remembering(async (token) => {
      const key = files.jwtKey();
      const claims = key === null ? null : await claimsOf(token, key);
      const caller = claims === null ? null : callerOfClaims(claims);
      // Executor tokens are valid only on their agent.
      if (caller !== null) return caller.executor === undefined ? caller : null;
      return personOf === null ? null : await personOf(token);
    }),
  };
}
