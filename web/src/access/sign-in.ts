// Signs the user in and out.
import { apiFetch, type Credential, currentCredential, setCredential } from "../api/credential.ts";
import { fetchIdentity, type Identity } from "../api/identity.ts";
import { HttpError, proxyUrl } from "../api/proxy.ts";
import { sleep } from "../api/refetch-limiter.ts";
import { toBase64 } from "../task/bytes.ts";

const LOGIN_URL = proxyUrl("leader/tepui/v1/login");
const SESSION_SECONDS = 12 * 60 * 60;
const LEADER_TIMEOUT_MS = 5_000;
/** The master that serves the page may be a follower, which learns of a new token after the leader. */
const REPLICATION_DELAYS_MS = [0, 100, 400, 1_500];
/** A token of this cluster, or a JSON Web Token. */
const TOKEN_PATTERN = /^(tepui_[0-9a-f]{8}_[0-9a-f]+|eyJ[\w-]*\.[\w-]+\.[\w-]+)$/;

export function isRejection(error: unknown): boolean {
  return error instanceof HttpError && error.status === 401;
}

/** Returns null if the master does not know the credential, also where it allows anonymous reads. */
async function identify(credential: Credential): Promise<Identity | null> {
  try {
    const identity = await fetchIdentity(credential);
    return identity.name === null ? null : identity;
  } catch (error) {
    if (isRejection(error)) return null;
    throw error;
  }
}

/** @param secret a password, or a token, with which the name is ignored */
export async function signIn(name: string, secret: string): Promise<Identity> {
  const isToken = TOKEN_PATTERN.test(secret.trim());
  if (!isToken && name === "")
    throw new Error("That is not a complete token. For a password, also enter your user name.");
  const entered = { header: isToken ? `Bearer ${secret.trim()}` : `Basic ${toBase64(`${name}:${secret}`)}` };
  const identity = await identify(entered);
  if (identity === null)
    throw new Error(
      isToken ? "The token is unknown, expired or revoked." : "The user name or password is wrong.",
    );
  // Without a leader there is no token, and the user must still be able to see what is wrong with the cluster.
  const issued = isToken ? null : await exchangePassword(entered).catch(() => null);
  setCredential(issued ?? entered);
  return identity;
}

async function exchangePassword(password: Credential): Promise<Credential | null> {
  const body = JSON.stringify({ seconds: SESSION_SECONDS });
  const signal = AbortSignal.timeout(LEADER_TIMEOUT_MS);
  const response = await apiFetch(LOGIN_URL, { method: "POST", body, signal }, password);
  if (!response.ok) return null;
  const { token } = (await response.json()) as { readonly token: string };
  const issued = { header: `Bearer ${token}`, isIssued: true } as const;
  for (const delayMs of REPLICATION_DELAYS_MS) {
    await sleep(delayMs);
    if ((await identify(issued)) !== null) return issued;
  }
  return null;
}

/** A token that the user entered stays valid, because other programs may use it. */
export async function signOut(): Promise<void> {
  const credential = currentCredential();
  setCredential(null);
  const signal = AbortSignal.timeout(LEADER_TIMEOUT_MS);
  // If this fails, nobody has the token, and it expires.
  if (credential?.isIssued)
    await apiFetch(LOGIN_URL, { method: "DELETE", signal }, credential).catch(() => null);
  location.reload();
}
