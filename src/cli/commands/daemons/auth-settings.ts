// Authentication and authorization settings of masters and agents.
import { InvalidArgumentError } from "commander";
import { DENY, parseRoleRule, type RoleRule } from "../../../access/oidc.ts";
import { PRINCIPAL_ROLES } from "../../../access/principal.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import type { AccessPaths } from "../../../host/auth/access-files.ts";
import type { AgentAccessConfig } from "../../../host/auth/agent-access.ts";
import type { MasterAccessConfig } from "../../../host/auth/master-access.ts";
import { isLoopbackHttp, type OidcSettings } from "../../../host/auth/oidc.ts";
import { type FlagsOf, type Setting, validated, wholeNumber } from "../../flags/settings.ts";

const BOOLEAN_CHOICES = ["true", "false"] as const;

const sharedSettings = [
  {
    flags: "--jwt-secret-key <file>",
    description:
      "key for verifying JSON Web Tokens: an HS256 secret or a public key in PEM format; the sub claim is the principal",
  },
  {
    flags: "--acls <file|json>",
    description: "access control lists in Mesos' format; the file is reloaded when it changes",
    isJson: true,
  },
  authenticationSetting("readonly", "reads"),
  authenticationSetting("readwrite", "write endpoints and all calls to /api/v1"),
] as const satisfies readonly Setting[];

export const masterAccessSettings = [
  {
    flags: "--credentials <file>",
    description:
      "file of principals and passwords, one pair per line or as JSON, each with an optional role (admin, operator, viewer, " +
      "framework, agent); enables authentication and is reloaded when it changes",
  },
  ...sharedSettings,
  {
    flags: "--oidc-issuer <url>",
    description: "OpenID Connect provider for single sign-on (tepui login --sso)",
    parse: parseIssuer,
  },
  { flags: "--oidc-client-id <id>", description: "client ID of this cluster at the OpenID Connect provider" },
  {
    flags: "--oidc-public-client-secret <secret>",
    description:
      "client secret for tepui login --sso; masters serve it without authentication, so set it only for a desktop or native client",
  },
  {
    flags: "--oidc-redirect-port <port>",
    description:
      "port of the redirect URI http://127.0.0.1:PORT/ for tepui login --sso, if the provider requires a fixed one",
    parse: wholeNumber(1, 65_535),
  },
  {
    flags: "--oidc-scopes <scope,...>",
    description:
      "scopes that tepui login --sso requests besides openid; Dex and Okta send groups only with email,profile,groups (default: email,profile)",
    separator: ",",
  },
  {
    flags: "--oidc-principal <claim>",
    description: "ID token claim to use as the principal",
    default: "email",
  },
  {
    flags: "--oidc-roles <claim:value=role,...>",
    description:
      `rules that map claims to roles, such as groups:admins=admin,hd:example.com=member. Roles: ${PRINCIPAL_ROLES.join(", ")}; ` +
      "deny refuses the sign-in. The first match wins; users without a match are refused",
    separator: ",",
    parse: (text) => validated(text, parseRoleRuleFlag),
  },
  {
    flags: "--oidc-groups <claim>",
    description: "claim that lists a user's groups, which can be members of namespaces",
    default: "groups",
  },
  authenticationSetting("frameworks", "frameworks"),
  {
    flags: "--rate-limits <file|json>",
    description:
      "calls per second for each principal, in Mesos' format; excess calls are queued up to the capacity, then rejected with " +
      "429. The file is reloaded when it changes",
  },
  {
    flags: "--authenticate-agents [true|false]",
    description: "require agents to authenticate (see the agent's --credential)",
    defaultText: "true with --credentials or --jwt-secret-key",
    choices: BOOLEAN_CHOICES,
  },
] as const satisfies readonly Setting[];

export const agentAccessSettings = [
  {
    flags: "--credential <file>",
    description:
      "principal and password, or token, for authenticating to the masters; also enables authentication on the agent, " +
      "which verifies its clients' credentials with the masters",
  },
  {
    flags: "--join <invitation>",
    description:
      "join a cluster with an invitation from tepui agents invite; the masters issue a certificate, " +
      "which the agent stores in its work directory and renews",
  },
  {
    flags: "--http-credentials <file>",
    description:
      "additional principals that the agent authenticates locally, in the format of the master's --credentials",
  },
  ...sharedSettings,
  authenticationSetting("executors", "executors, each of which gets a token for its own container"),
] as const satisfies readonly Setting[];

function authenticationSetting<Realm extends string>(realm: Realm, subject: string) {
  return {
    flags: `--authenticate-http-${realm} [true|false]`,
    description: `require authentication for ${subject}`,
    defaultText: "true if an authentication method is configured",
    choices: BOOLEAN_CHOICES,
  } as const;
}

type BooleanFlag = true | "true" | "false";

type SharedFlags = FlagsOf<typeof sharedSettings>;

export type MasterAccessFlags = Partial<FlagsOf<typeof masterAccessSettings>>;

export type AgentAccessFlags = FlagsOf<typeof agentAccessSettings>;

export function toMasterAccessConfig(flags: MasterAccessFlags): MasterAccessConfig {
  const signIn = toOidcSettings(flags);
  const hasAuthMethod =
    flags.credentials !== undefined || flags.jwtSecretKey !== undefined || signIn !== null;
  const requiresAuthentication = {
    readonly: isEnabled(flags.authenticateHttpReadonly, hasAuthMethod),
    readwrite: isEnabled(flags.authenticateHttpReadwrite, hasAuthMethod),
    frameworks: isEnabled(flags.authenticateHttpFrameworks, hasAuthMethod),
    agents: isEnabled(flags.authenticateAgents, hasAuthMethod),
  };
  return {
    ...(signIn === null ? {} : { signIn }),
    paths: { ...toAccessPaths(flags.credentials, flags), ...omitUndefined({ rateLimits: flags.rateLimits }) },
    requiresAuthentication,
    lacksAuthentication: lacksAuthentication(hasAuthMethod, requiresAuthentication),
  };
}

/** @throws Error if only one of the issuer and the client ID is set */
function toOidcSettings({
  oidcIssuer,
  oidcClientId,
  oidcPublicClientSecret,
  oidcRedirectPort,
  oidcScopes,
  oidcPrincipal = "email",
  oidcGroups = "groups",
  oidcRoles = [],
}: MasterAccessFlags): OidcSettings | null {
  if (oidcIssuer === undefined && oidcClientId === undefined) return null;
  if (oidcIssuer === undefined || oidcClientId === undefined)
    throw new Error("--oidc-issuer and --oidc-client-id must be set together");
  const roles = oidcRoles.map(parseRoleRuleFlag);
  return {
    issuer: oidcIssuer,
    clientId: oidcClientId.trim(),
    clientSecret: oidcPublicClientSecret?.trim() || undefined,
    redirectPort: oidcRedirectPort,
    // Providers document their scopes with spaces between them.
    scopes: oidcScopes?.flatMap((scopes) => scopes.split(/\s+/)).filter((scope) => scope !== ""),
    principal: oidcPrincipal.trim(),
    groups: oidcGroups.trim(),
    roles,
  };
}

function parseIssuer(text: string): string {
  const issuer = text.trim();
  if (URL.canParse(issuer) && (issuer.startsWith("https://") || isLoopbackHttp(new URL(issuer))))
    return issuer;
  throw new InvalidArgumentError("It must start with https://.");
}

function parseRoleRuleFlag(text: string): RoleRule {
  const rule = parseRoleRule(text);
  if (rule !== null) return rule;
  throw new InvalidArgumentError(
    `"${text}" is not of the form groups:admins=admin. Valid roles: ${[...PRINCIPAL_ROLES, DENY].join(", ")}.`,
  );
}

export function toAgentAccessConfig(flags: AgentAccessFlags): AgentAccessConfig {
  const { join, credential, httpCredentials, jwtSecretKey } = flags;
  const hasAuthMethod = [join, credential, httpCredentials, jwtSecretKey].some((path) => path !== undefined);
  const requiresAuthentication = {
    readonly: isEnabled(flags.authenticateHttpReadonly, hasAuthMethod),
    readwrite: isEnabled(flags.authenticateHttpReadwrite, hasAuthMethod),
    executor: isEnabled(flags.authenticateHttpExecutors, hasAuthMethod),
  };
  return {
    paths: toAccessPaths(httpCredentials, flags),
    ...(credential === undefined ? {} : { credential }),
    requiresAuthentication,
    lacksAuthentication: lacksAuthentication(hasAuthMethod, requiresAuthentication),
  };
}

/** With an authentication method, a realm is open only because a flag says so. Without one, an omission can open it. */
function lacksAuthentication(hasAuthMethod: boolean, realms: Readonly<Record<string, boolean>>): boolean {
  return !hasAuthMethod && Object.values(realms).includes(false);
}

function toAccessPaths(credentials: string | undefined, { jwtSecretKey, acls }: SharedFlags): AccessPaths {
  return omitUndefined({ credentials, jwtKey: jwtSecretKey, acls });
}

function isEnabled(value: BooleanFlag | undefined, fallback: boolean): boolean {
  return value === undefined ? fallback : value !== "false";
}
