// What to do about an expired certificate. Daemons, servers and clients give the same advice.

export const RENEW_ADVICE =
  "If `tepui setup` issued it, run `tepui setup DIRECTORY --renew` and the commands that it prints";

export const REJOIN_ADVICE =
  "An agent that joined with an invitation needs a new one from `tepui agents invite`, and keeps its volumes";

/** For a failed TLS handshake. OpenSSL's message does not say whose certificate has expired. */
export function explainExpiredServer(error: Error & { readonly code?: unknown }): void {
  if (error.code === "CERT_HAS_EXPIRED")
    error.message = `the server's certificate has expired, or its CA has. ${RENEW_ADVICE}`;
}
