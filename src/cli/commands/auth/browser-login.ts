// OpenID Connect login. Uses the local browser with a loopback redirect, or the device code flow if there is no
// browser.
import { spawn } from "node:child_process";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { decodeJwt } from "jose";
import type { Configuration, DeviceAuthorizationResponse } from "openid-client";
import type { Claims } from "../../../access/claims.ts";
import { isOmitted } from "../../../access/oidc.ts";
import { discoverProvider, loadFetch, type OidcClient } from "../../../host/auth/oidc.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { printNotice } from "../../output/terminal.ts";

const DEFAULT_SCOPES = ["email", "profile"];
/** How long the user has to log in. */
const TIMEOUT_MS = 10 * 60_000;

/** @returns the ID token @throws Error on timeout, or if the provider rejects the login */
export async function signIn(oidc: OidcClient): Promise<string> {
  const provider = await discoverProvider(oidc, await loadFetch());
  const scopes = new Set(["openid", ...(oidc.scopes ?? DEFAULT_SCOPES)]);
  const scope = [...scopes].join(" ");
  const device = hasBrowser() ? null : await startDeviceFlow(provider, scope);
  try {
    const token = await (device === null
      ? signInWithBrowser(provider, scope, oidc.redirectPort ?? 0)
      : signInWithDeviceCode(provider, device));
    const hasGroupsScope = provider.serverMetadata().scopes_supported?.includes("groups") === true;
    warnAboutGroups(decodeJwt(token), hasGroupsScope && !scopes.has("groups"));
    return token;
  } catch (error) {
    const reason = await describeError(error);
    const isAboutSecret = /invalid_client|client_secret/.test(reason);
    throw new Error(`login failed: ${reason}${isAboutSecret ? "; check --oidc-client-secret" : ""}`, {
      cause: error,
    });
  }
}

function warnAboutGroups(claims: Claims, lacksScope: boolean): void {
  if (isOmitted(claims, "groups"))
    printNotice(
      "the provider sent none of your groups, because you are in too many, so no rule or membership for a group applies. " +
        'In Entra ID, an administrator can limit the claim to "Groups assigned to the application"',
    );
  else if (lacksScope && claims.groups === undefined)
    printNotice("the provider sent no groups; to request them, add groups to the masters' --oidc-scopes");
}

/** openid-client's messages omit the provider's error code and description. */
async function describeError(error: unknown): Promise<string> {
  const client = await import("openid-client");
  if (error instanceof client.WWWAuthenticateChallengeError)
    return "the provider responded with invalid_client";
  if (!(error instanceof client.ResponseBodyError || error instanceof client.AuthorizationResponseError))
    return errorMessage(error);
  const description = error.error_description === undefined ? "" : ` (${error.error_description})`;
  return `the provider responded with ${error.error}${description}`;
}

function hasBrowser(): boolean {
  const { DISPLAY, WAYLAND_DISPLAY, SSH_CONNECTION } = process.env;
  return process.platform !== "linux" || (Boolean(DISPLAY || WAYLAND_DISPLAY) && !SSH_CONNECTION);
}

/** Returns null if the flow is unavailable. Google and Okta advertise it even to clients that may not use it. */
async function startDeviceFlow(
  provider: Configuration,
  scope: string,
): Promise<DeviceAuthorizationResponse | null> {
  if (provider.serverMetadata().device_authorization_endpoint === undefined) return null;
  const client = await import("openid-client");
  try {
    return await client.initiateDeviceAuthorization(provider, { scope });
  } catch (error) {
    printNotice(`cannot use the device code flow: ${await describeError(error)}`);
    return null;
  }
}

async function signInWithDeviceCode(
  provider: Configuration,
  authorization: DeviceAuthorizationResponse,
): Promise<string> {
  const client = await import("openid-client");
  printNotice(
    `open ${authorization.verification_uri} in a browser and enter the code ${authorization.user_code}`,
  );
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const tokens = await client.pollDeviceAuthorizationGrant(provider, authorization, undefined, { signal });
  return requireIdToken(tokens);
}

async function signInWithBrowser(
  provider: Configuration,
  scope: string,
  redirectPort: number,
): Promise<string> {
  const client = await import("openid-client");
  const verifier = client.randomPKCECodeVerifier();
  const [state, nonce] = [client.randomState(), client.randomNonce()];
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) =>
      reject(new Error(`cannot listen on the redirect port: ${error.message}`)),
    );
    server.listen(redirectPort, "127.0.0.1", resolve);
  });
  const { port } = server.address() as AddressInfo;
  try {
    const authorizationUrl = client.buildAuthorizationUrl(provider, {
      redirect_uri: `http://127.0.0.1:${port}/`,
      scope,
      state,
      nonce,
      code_challenge: await client.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
    });
    printNotice(`sign in at ${authorizationUrl.href}`);
    openBrowser(authorizationUrl.href);
    const redirectUrl = await waitForRedirect(server, port);
    const checks = { pkceCodeVerifier: verifier, expectedState: state, expectedNonce: nonce };
    return requireIdToken(await client.authorizationCodeGrant(provider, redirectUrl, checks));
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

/** Resolves with the URL to which the provider redirects the browser. */
function waitForRedirect(server: Server, port: number): Promise<URL> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error("timed out after ten minutes waiting for the sign-in")),
      TIMEOUT_MS,
    );
    server.on("request", ({ url = "/" }, response: ServerResponse) => {
      const requestUrl = new URL(url, `http://127.0.0.1:${port}`);
      const isRedirect = requestUrl.searchParams.has("code") || requestUrl.searchParams.has("error");
      response.writeHead(isRedirect ? 200 : 404, { "Content-Type": "text/plain", Connection: "close" });
      response.end(isRedirect ? "You can close this page and return to the terminal.\n" : "");
      if (!isRedirect) return;
      clearTimeout(timer);
      resolve(requestUrl);
    });
  });
}

/** Failures are ignored, because the URL has also been printed. */
function openBrowser(address: string): void {
  if (!hasBrowser()) return;
  const program = process.platform === "darwin" ? "open" : "xdg-open";
  spawn(program, [address], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}

function requireIdToken({ id_token }: { readonly id_token?: string | undefined }): string {
  if (id_token === undefined) throw new Error("the provider's response has no ID token");
  return id_token;
}
