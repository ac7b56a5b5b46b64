// The invitation that an operator passes to a new agent: the masters' addresses, the CA's digest and a join token.

export interface Invitation {
  /** `host:port` of each. */
  readonly masters: readonly string[];
  /** The SHA-256 of the CA certificate, in hexadecimal. */
  readonly authority: string;
  readonly token: string;
}

const PREFIX = "tepui-join-";

export function formatInvitation(invitation: Invitation): string {
  return PREFIX + Buffer.from(JSON.stringify(invitation)).toString("base64url");
}

/** @throws Error if the text is not a valid invitation */
export function parseInvitation(text: string): Invitation {
  const trimmed = text.trim();
  if (!trimmed.startsWith(PREFIX))
    throw new Error(`an invitation begins with ${PREFIX}: create one with tepui agents invite`);
  try {
    const { masters, authority, token } = JSON.parse(
      Buffer.from(trimmed.slice(PREFIX.length), "base64url").toString("utf8"),
    );
    if (Array.isArray(masters) && typeof authority === "string" && typeof token === "string")
      return { masters: masters.map(String), authority, token };
  } catch {
    // Truncated or mistyped; reported below.
  }
  throw new Error("the invitation is malformed: copy all of it, or create another with tepui agents invite");
}
