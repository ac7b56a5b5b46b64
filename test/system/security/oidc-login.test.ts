// Tests single sign-on against a real OpenID Connect provider.
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Provider } from "oidc-provider";
import { afterEach, beforeEach, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { startTepui, tepui } from "../../support/tepui.ts";

const ACCOUNTS: Record<string, object> = {
  kim: { email: "kim@example.org", email_verified: true, groups: ["admins"] },
  lou: { email: "lou@example.org", email_verified: true, groups: [] },
};

let server: Server;
let cluster: TestCluster;
let dir: string;
/** The account that the simulated browser signs in with. */
let person = "kim";

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-sign-in-"));
  server = createServer();
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  server.on("request", providerAt(issuer));
  cluster = await startTestCluster({
    masters: 1,
    agents: 0,
    masterFlags: [
      "--oidc-issuer",
      issuer,
      "--oidc-client-id",
      "tepui",
      "--oidc-roles",
      "groups:admins=admin",
    ],
  });
  await eventually("a master", async () => (await fetch(`http://${cluster.apis[0]}/health`)).ok || undefined);
});

afterEach(async () => {
  await cluster?.destroy();
  server.closeAllConnections();
  server.close();
  await rm(dir, { recursive: true });
});

function providerAt(issuer: string) {
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: "tepui",
        token_endpoint_auth_method: "none",
        application_type: "native",
        redirect_uris: ["http://127.0.0.1/"],
        grant_types: ["authorization_code"],
        response_types: ["code"],
      },
    ],
    claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["groups"] },
    conformIdTokenClaims: false,
    cookies: { keys: ["of-this-test"] },
    features: { devInteractions: { enabled: false } },
    interactions: { url: (_ctx, { uid }) => `/person/${uid}` },
    findAccount: (_ctx, id) => ({ accountId: id, claims: () => ({ sub: id, ...ACCOUNTS[id] }) }),
    async loadExistingGrant(ctx) {
      const accountId = ctx.oidc.session?.accountId;
      const grant = new ctx.oidc.provider.Grant({ accountId, clientId: "tepui" });
      grant.addOIDCScope("openid email profile");
      await grant.save();
      return grant;
    },
  });
  const handler = provider.callback();
  return (request: Parameters<typeof handler>[0], response: Parameters<typeof handler>[1]) =>
    request.url?.startsWith("/person/")
      ? void provider.interactionFinished(request, response, { login: { accountId: person }, consent: {} })
      : void handler(request, response);
}

/** Follows redirects and keeps cookies, like a browser. */
async function browse(address: string): Promise<string> {
  const cookies = new Map<string, string>();
  let url = address;
  for (let steps = 0; steps < 10; steps++) {
    const cookie = [...cookies].map((pair) => pair.join("=")).join("; ");
    const response = await fetch(url, { redirect: "manual", headers: { cookie } });
    for (const line of response.headers.getSetCookie()) {
      const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      cookies.set(name, value);
    }
    const next = response.headers.get("location");
    if (next === null) return await response.text();
    url = new URL(next, url).href;
  }
  throw new Error(`too many redirects: ${url}`);
}

async function signIn(name: string): Promise<void> {
  person = name;
  const env = { XDG_CONFIG_HOME: join(dir, name), DISPLAY: "" };
  const login = startTepui(["login", "--sso", "--master", cluster.apis[0] ?? ""], { env });
  const address = await eventually(
    "the sign-in URL",
    async () => /sign in at (\S+)\n/.exec(login.stderr())?.[1],
  );
  expect(await browse(address)).toContain("close this page");
  expect(await login.ended).toMatchObject({ code: 0 });
}

test("maps an OIDC account to a principal with its group's role, or the viewer role", async () => {
  await signIn("kim");
  await signIn("lou");
  const canI = async (name: string) =>
    (
      await tepui(["can-i", "set", "weight", "dev", "--master", cluster.apis[0] ?? ""], {
        env: { XDG_CONFIG_HOME: join(dir, name) },
      })
    ).stdout;
  expect(await canI("kim")).toContain("yes, as kim@example.org");
  expect(await canI("lou")).toContain("no, as lou@example.org");
});
