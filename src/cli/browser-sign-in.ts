// OpenID Connect login. Uses the local browser with a loopback redirect, or the device code flow if there is no
// browser.
import { spawn } from "node:child_process";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Configuration } from "openid-client";
import { discoverProvider } from "../host/sign-in.ts";
import { tell } from "./terminal.ts";

const SCOPE = "openid email profile";
/** How long the user has to log in. */
const PATIENCE_MS = 10 * 60_000;

/** @returns the ID token @throws Error on timeout, or if the provider rejects the login */
export async function signIn(place: { readonly issuer: string; readonly clientId: string }): Promise<string> {
  const provider = await discoverProvider(place.issuer, place.clientId);
  const hasCodes = provider.serverMetadata().device_authorization_endpoint !== undefined;
  return hasCodes && !hasBrowser() ? await byCode(provider) : await byBrowser(provider);
}

function hasBrowser(): boolean {
  const { DISPLAY, WAYLAND_DISPLAY, SSH_CONNECTION } = process.env;
  return process.platform !== "linux" || (Boolean(DISPLAY || WAYLAND_DISPLAY) && !SSH_CONNECTION);
}

async function byCode(provider: Configuration): Promise<string> {
  const client = await import("openid-client");
  const asked = await client.initiateDeviceAuthorization(provider, { scope: SCOPE });
  tell(`open ${asked.verification_uri} in a browser and enter the code ${asked.user_code}`);
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const answer = await client.pollDeviceAuthorizationGrant(provider, asked, undefined, { signal });
  return tokenIn(answer);
}

async function byBrowser(provider: Configuration): Promise<string> {
  const client = await import("openid-client");
  const verifier = client.randomPKCECodeVerifier();
  const [state, nonce] = [client.randomState(), client.randomNonce()];
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject).listen(0, "127.0.0.1", resolve);
  });
  const { port } = server.address() as AddressInfo;
  try {
    const page = client.buildAuthorizationUrl(provider, {
      ...{ redirect_uri: `http://127.0.0.1:${port}/`, scope: SCOPE, state, nonce },
      ...{ code_challenge: await client.calculatePKCECodeChallenge(verifier), code_challenge_method: "S256" },
    });
    tell(`sign in at ${page.href}`);
    openBrowser(page.href);
    const back = await answerTo(server, port);
    const checks = { pkceCodeVerifier: verifier, expectedState: state, expectedNonce: nonce };
    return tokenIn(await client.authorizationCodeGrant(provider, back, checks));
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

/** Resolves with the URL to which the provider redirects the browser. */
function answerTo(server: Server, port: number): Promise<URL> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error("timed out after ten minutes waiting for the sign-in")),
      PATIENCE_MS,
    );
    server.on("request", ({ url = "/" }, response: ServerResponse) => {
      const found = new URL(url, `http://127.0.0.1:${port}`);
      const isAnswer = found.searchParams.has("code") || found.searchParams.has("error");
      response.writeHead(isAnswer ? 200 : 404, { "Content-Type": "text/plain", Connection: "close" });
      response.end(isAnswer ? "You can close this page and return to the terminal.\n" : "");
      if (!isAnswer) return;
      clearTimeout(timer);
      resolve(found);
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

function tokenIn({ id_token }: { readonly id_token?: string | undefined }): string {
  if (id_token === undefined) throw new Error("the provider's response has no ID token");
  return id_token;
}
