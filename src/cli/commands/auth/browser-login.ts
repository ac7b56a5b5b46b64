// OpenID Connect login. Uses the local browser with a loopback redirect, or the device code flow if there is no
// browser.
import { spawn } from "node:child_process";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Configuration } from "openid-client";
import { discoverProvider } from "../../../host/auth/oidc.ts";
import { printNotice } from "../../output/terminal.ts";

const SCOPE = "openid email profile";
/** How long the user has to log in. */
const TIMEOUT_MS = 10 * 60_000;

/** @returns the ID token @throws Error on timeout, or if the provider rejects the login */
export async function signIn(oidc: { readonly issuer: string; readonly clientId: string }): Promise<string> {
  const provider = await discoverProvider(oidc.issuer, oidc.clientId);
  const hasDeviceFlow = provider.serverMetadata().device_authorization_endpoint !== undefined;
  return hasDeviceFlow && !hasBrowser()
    ? await signInWithDeviceCode(provider)
    : await signInWithBrowser(provider);
}

function hasBrowser(): boolean {
  const { DISPLAY, WAYLAND_DISPLAY, SSH_CONNECTION } = process.env;
  return process.platform !== "linux" || (Boolean(DISPLAY || WAYLAND_DISPLAY) && !SSH_CONNECTION);
}

async function signInWithDeviceCode(provider: Configuration): Promise<string> {
  const client = await import("openid-client");
  const authorization = await client.initiateDeviceAuthorization(provider, { scope: SCOPE });
  printNotice(
    `open ${authorization.verification_uri} in a browser and enter the code ${authorization.user_code}`,
  );
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const tokens = await client.pollDeviceAuthorizationGrant(provider, authorization, undefined, { signal });
  return requireIdToken(tokens);
}

async function signInWithBrowser(provider: Configuration): Promise<string> {
  const client = await import("openid-client");
  const verifier = client.randomPKCECodeVerifier();
  const [state, nonce] = [client.randomState(), client.randomNonce()];
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject).listen(0, "127.0.0.1", resolve);
  });
  const { port } = server.address() as AddressInfo;
  try {
    const authorizationUrl = client.buildAuthorizationUrl(provider, {
      ...{ redirect_uri: `http://127.0.0.1:${port}/`, scope: SCOPE, state, nonce },
      ...{ code_challenge: await client.calculatePKCECodeChallenge(verifier), code_challenge_method: "S256" },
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
