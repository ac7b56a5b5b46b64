// Registry authentication: builds the Authorization header for a 401 challenge, with basic auth or a bearer token from
// a token server.

import type { OutgoingClient, TlsSettings } from "../../../../../http/outgoing/client.ts";
import { REGISTRY_TEXT_BYTES_MAX } from "../../../limits.ts";
import type { Credentials } from "./docker-config.ts";
import { readErrorDetail } from "./error-detail.ts";
import { RegistryFailure } from "./failure.ts";
import { hostOf, sendRequest } from "./request.ts";
import { statusFailure } from "./retry.ts";

export interface Challenge {
  readonly scheme: "basic" | "bearer";
  readonly parameters: Readonly<Record<string, string>>;
}

/** Parses a WWW-Authenticate header, preferring Bearer to Basic. Returns null if it offers neither. */
export function parseChallenge(header: string): Challenge | null {
  const bearer = /(?:^|,)\s*bearer\s+(.*)$/is.exec(header)?.[1];
  if (bearer !== undefined) return { scheme: "bearer", parameters: parametersOf(bearer) };
  return /(?:^|,)\s*basic\b/i.test(header) ? { scheme: "basic", parameters: {} } : null;
}

function parametersOf(text: string): Record<string, string> {
  const found = text.matchAll(/([a-z_]+)\s*=\s*(?:"([^"]*)"|([^\s,"]+))/gi);
  return Object.fromEntries([...found].map(([, name = "", quoted, plain]) => [name, quoted ?? plain ?? ""]));
}

export interface AuthContext {
  readonly http: OutgoingClient;
  /** URL of the registry that sent the challenge. */
  readonly url: string;
  readonly repository: string;
  readonly credentials: Credentials | null;
  readonly tls: TlsSettings;
  readonly signal: AbortSignal;
  readonly isPush?: true | undefined;
}

/** Returns the Authorization header value, or null if no suitable credentials exist. Rejects with a RegistryFailure. */
export async function authorize(challenge: Challenge, context: AuthContext): Promise<string | null> {
  const { credentials } = context;
  if (credentials?.kind === "bearer") return `Bearer ${credentials.token}`;
  if (challenge.scheme === "bearer") return `Bearer ${await fetchToken(challenge.parameters, context)}`;
  return credentials?.kind === "password" ? basic(credentials) : null;
}

function basic({ user, password }: Credentials & { readonly kind: "password" }): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
}

async function fetchToken(parameters: Challenge["parameters"], context: AuthContext): Promise<string> {
  const { realm = "", service } = parameters;
  const pull = `repository:${context.repository}:pull`;
  // A push starts with reads, whose challenges ask for too little.
  const scope = context.isPush ? `${pull},push` : (parameters.scope ?? pull);
  const { http, credentials, tls, signal } = context;
  if (!URL.canParse(realm))
    throw new RegistryFailure(`${hostOf(context.url)} sent no valid token server URL (realm)`, false);
  const url = new URL(realm);
  if (credentials !== null && url.protocol !== "https:" && context.url.startsWith("https:")) {
    throw new RegistryFailure(`refusing to send credentials to ${url.host} without TLS`, false);
  }
  const query = new URLSearchParams({ ...(service === undefined ? {} : { service }), scope });
  const common = { http, url: url.href, tls, signal, headers: {} };
  if (credentials?.kind === "identity") {
    const grant = { grant_type: "refresh_token", refresh_token: credentials.token, client_id: "tepui" };
    const form = new URLSearchParams([...query, ...Object.entries(grant)]);
    return await readToken({ ...common, method: "POST", form });
  }
  for (const [name, value] of query) url.searchParams.append(name, value);
  const headers = credentials?.kind === "password" ? { authorization: basic(credentials) } : {};
  return await readToken({ ...common, method: "GET", url: url.href, headers });
}

async function readToken(request: Parameters<typeof sendRequest>[0]): Promise<string> {
  const host = hostOf(request.url);
  const response = await sendRequest(request);
  const { status, body } = response;
  const detail = status === 200 ? "" : await readErrorDetail(response);
  if (status === 401 || status === 403)
    throw new RegistryFailure(`${host} rejected the credentials${detail}`, false, { isLoginRejected: true });
  const text = status === 200 ? await body.readAll(REGISTRY_TEXT_BYTES_MAX) : null;
  if (text === null) throw statusFailure(`${host} returned no token (status ${status})${detail}`, response);
  const { token, access_token: accessToken } = JSON.parse(text.toString("utf8"));
  const found: unknown = token ?? accessToken;
  if (typeof found !== "string") throw new RegistryFailure(`${host} returned no token`, false);
  return found;
}
