// Parses and formats the HTTP Authorization header: Basic (RFC 7617) and Bearer (RFC 6750).

export interface BasicCredential {
  readonly kind: "basic";
  readonly principal: string;
  readonly secret: string;
}

export interface BearerCredential {
  readonly kind: "bearer";
  readonly token: string;
}

export type HttpCredential = BasicCredential | BearerCredential;

/** Returns null if the header is neither Basic nor Bearer. */
export function parseAuthorization(header: string): HttpCredential | null {
  const [, scheme = "", value = ""] = /^\s*(\S+)\s+(\S+)\s*$/.exec(header) ?? [];
  switch (scheme.toLowerCase()) {
    case "basic": {
      const text = Buffer.from(value, "base64").toString("utf8");
      const colon = text.indexOf(":");
      return colon < 0
        ? null
        : { kind: "basic", principal: text.slice(0, colon), secret: text.slice(colon + 1) };
    }
    case "bearer":
      return { kind: "bearer", token: value };
    default:
      return null;
  }
}

export function formatAuthorization(credential: HttpCredential): string {
  if (credential.kind === "bearer") return `Bearer ${credential.token}`;
  return `Basic ${Buffer.from(`${credential.principal}:${credential.secret}`).toString("base64")}`;
}

/** Builds the header from `TEPUI_TOKEN`, or from `TEPUI_PRINCIPAL` and `TEPUI_SECRET`. Undefined if neither is set. */
export function authorizationFromEnvironment(
  environment: NodeJS.ProcessEnv = process.env,
): string | undefined {
  const { TEPUI_TOKEN = "", TEPUI_PRINCIPAL: principal = "", TEPUI_SECRET: secret = "" } = environment;
  const token = TEPUI_TOKEN.trim();
  if (token !== "") return formatAuthorization({ kind: "bearer", token });
  return principal === "" ? undefined : formatAuthorization({ kind: "basic", principal, secret });
}

/** Returns request headers with the Authorization header, if there is one. */
export function authorizationHeaders(
  header: string | undefined = authorizationFromEnvironment(),
): Readonly<Record<string, string>> {
  return header === undefined ? {} : { Authorization: header };
}
