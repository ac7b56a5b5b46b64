// The routes for tokens, certificates, permission checks and store keys.
import * as z from "zod";
import type { AclObject } from "../../access/actions.ts";
import type { Decision } from "../../access/authorizer.ts";
import { TOKEN_SECONDS_DEFAULT } from "../../access/limits.ts";
import type { MemberRole } from "../../access/namespaces.ts";
import type { Principal } from "../../access/principal.ts";
import type { ServiceRules } from "../../access/service-rules.ts";
import type { WebUiContext } from "../../contract/auth/web-ui.ts";
import { json } from "../../contract/calls/route.ts";
import type { ReencryptionResult, StoreKeysView } from "../../contract/calls/store-keys.ts";
import type {
  AccessToken,
  CertificateInfo,
  KnownCertificate,
  RevokedCertificate,
} from "../../state/model.ts";
import { TOKEN_SECONDS_MAX } from "../limits.ts";
import { FLAG, fields, list, type MasterRoutes, must, onlyFields } from "./fields.ts";

interface Client extends Pick<Principal, "memberships" | "holder"> {
  readonly name: string | null;
  readonly role: string | null;
}

export interface Identity extends Client, Partial<WebUiContext> {
  /** Agents apply these rules to the tasks of services and jobs. */
  readonly serviceRules?: ServiceRules;
}

export interface PermissionResult extends Client, Decision {
  readonly permission: string;
  readonly subject: AclObject;
}

export interface SingleSignOn {
  readonly issuer: string;
  readonly client_id: string;
  readonly client_secret: string | undefined;
  readonly redirect_port: number | undefined;
  readonly scopes: readonly string[] | undefined;
}

interface TokenTerms extends Pick<AccessToken, "id" | "principal" | "role"> {
  readonly expiresInMs: number | null;
  readonly namespace?: string | undefined;
  readonly memberRole?: MemberRole | undefined;
}

export interface NewToken extends TokenTerms {
  readonly token: string;
}

export interface TokenInfo extends TokenTerms, Omit<AccessToken, "hash" | "stamp" | "expiry" | "claims"> {
  /** Who else has the principal of a namespace's token. */
  readonly collidesWith?: readonly string[];
}

export type ListedCertificate = (KnownCertificate | RevokedCertificate) & { readonly agentId: string | null };

const HOSTS_MAX = 32;
const TEXT = z.string().exactOptional();
const SECONDS = z
  .int(must(`be a whole number from 1 to ${TOKEN_SECONDS_MAX}`))
  .min(1)
  .max(TOKEN_SECONDS_MAX);

export const ACCESS_ROUTES = {
  /** Get the client's principal, role and memberships. */
  "GET /tepui/v1/whoami": {
    servedBy: "each",
    query: {
      principal: "Describes this principal instead; needs `register_agents`.",
      role: "With `principal`, the role in its credential.",
      certificate: "With `principal`, the ID of its certificate.",
      holder: "Describes the client of an agent's open session instead; needs `register_agents`.",
    },
    response: json<Identity>(),
  },
  /** Check a permission. `words` holds the arguments of `tepui can-i`. The other fields are for the servers of frameworks. */
  "POST /tepui/v1/can-i": {
    body: fields("PermissionQuery", {
      words: list(z.string()),
      as: z.object({ name: TEXT, role: z.string().nullish(), id: TEXT, holder: TEXT }).optional(),
      withHolder: FLAG,
    }),
    response: json<PermissionResult>(),
  },
  /** Exchange a principal's secret for a token. The token is valid for 30 days, unless `seconds` shortens that. */
  "POST /tepui/v1/login": {
    body: fields("LoginRequest", { seconds: SECONDS.nullish() }),
    response: json<NewToken>(),
  },
  /** Revoke the token that authenticates this request. */
  "DELETE /tepui/v1/login": {},
  /** Get the OpenID Connect issuer and client settings. */
  "GET /tepui/v1/sign-in": {
    servedBy: "each",
    isPublic: true,
    response: json<SingleSignOn>(),
    statuses: { 404: "Single sign-on is not configured." },
  },
  /** Create a short-lived token that only agents accept. `agent` is an agent's `host:port`. Without it, all agents accept the token. */
  "POST /tepui/v1/tickets": {
    body: fields("TicketRequest", { agent: TEXT }),
    response: json<NewToken>(),
    statuses: { 404: "The request is not authenticated." },
  },
  /** List tokens; needs `manage_tokens`. A namespace's admins see the tokens that are valid only in it. */
  "GET /tepui/v1/tokens": { response: json<{ readonly tokens: readonly TokenInfo[] }>("TokenList") },
  /**
   * Create a token; needs `manage_tokens`, for its `namespace` if it has one. Outside namespaces, `role` is required. `seconds`
   * defaults to 90 days, and null means no expiry.
   */
  "POST /tepui/v1/tokens": {
    body: onlyFields("TokenRequest", {
      principal: z.string(),
      role: z.string().nullish(),
      seconds: SECONDS.nullable().default(TOKEN_SECONDS_DEFAULT),
      namespace: z.string().nullish(),
    }),
    response: json<NewToken>(),
  },
  /** Revoke a token; needs `manage_tokens`. */
  "DELETE /tepui/v1/tokens": { required: { id: "The token's ID." } },
  /** Get the CA certificate in PEM format. A joining node verifies it against the digest in its invitation. */
  "GET /tepui/v1/authority": {
    servedBy: "each",
    isPublic: true,
    response: "text/plain",
    statuses: { 404: "This master has no CA key." },
  },
  /** List the store keys that the masters have and the secrets need. */
  "GET /tepui/v1/store-keys": { needs: ["get_endpoints"], response: json<StoreKeysView>() },
  /** Re-encrypt secrets with the first store key. Repeat the request until `reencrypted` is 0. */
  "POST /tepui/v1/store-keys": {
    needs: ["change_members"],
    response: json<ReencryptionResult>(),
    statuses: { 409: "A master lacks the key, or does not respond." },
  },
  /** List known and revoked certificates. */
  "GET /tepui/v1/certificates": {
    needs: ["manage_tokens"],
    response: json<{ readonly certificates: readonly ListedCertificate[] }>("CertificateList"),
  },
  /** Sign or renew an agent's certificate. The response is in PEM format. */
  "POST /tepui/v1/certificates": {
    needs: ["register_agents"],
    body: fields("CertificateRequest", {
      request: z.string(must("be a certificate signing request (PKCS #10) in PEM")),
      name: z.string(),
      hosts: list(z.string(must("be a host name or an address")).regex(/^[A-Za-z0-9][A-Za-z0-9._:-]*$/)).max(
        HOSTS_MAX,
      ),
      address: z.string().nullish(),
      isCopy: FLAG,
    }),
    response: "text/plain",
    statuses: { 501: "This master has no CA key." },
  },
  /** Revoke certificates by PEM text, ID or name. */
  "POST /tepui/v1/revoked-certificates": {
    needs: ["manage_tokens"],
    body: fields("RevocationRequest", {
      certificate: z
        .string(must("be a certificate in PEM, or the id or name of a known certificate"))
        .trim()
        .min(1),
    }),
    response: json<{ readonly revoked: readonly CertificateInfo[] }>("RevocationResult"),
    statuses: { 404: "No such certificate." },
  },
  /** Use or reject a disk whose volumes may be stale. */
  "POST /tepui/v1/agent-disk": {
    needs: ["change_members"],
    body: fields("DiskDecision", { agent: z.string(), disk: z.string(), use: z.boolean() }),
  },
  /** Unbind an agent ID from its certificate's name. The next agent with another certificate can then claim it. */
  "DELETE /tepui/v1/agent-holder": { needs: ["manage_tokens"], required: { agent: "The agent's ID." } },
} as const satisfies MasterRoutes;
