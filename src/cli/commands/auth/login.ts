// `tepui login` and `tepui logout`. A login saves a revocable, expiring token and never the password.

import { Command } from "commander";
import { isToken } from "../../../access/tokens.ts";
import { knownMasters } from "../../../contract/known-masters.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { AccessDeniedError, requestJson } from "../../client/http.ts";
import { callLeader, electionTarget, fetchAnyStatus, findLeader } from "../../client/masters.ts";
import { findLogin, loginsFile, saveLogin } from "../../client/saved-logins.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { readSecret } from "./secret-input.ts";

const LEADER_TIMEOUT_MS = 10_000;

interface LoginFlags {
  readonly master: readonly string[];
  readonly sso?: boolean;
  readonly oidcClientSecret?: string;
  readonly oidcRedirectPort?: number;
}

const SIGN_IN_REFUSED =
  "the provider signed you in, but the cluster refused the account: no rule of the masters' --oidc-roles admits it, " +
  "it has no verified name, or the masters cannot reach the provider";

const SSO_SETTINGS: readonly Setting[] = [
  {
    flags: "--oidc-client-secret <secret>",
    description: "client secret for --sso; defaults to the masters' --oidc-public-client-secret",
  },
  {
    flags: "--oidc-redirect-port <port>",
    description:
      "port of the redirect URI http://127.0.0.1:PORT/ for --sso; defaults to the masters' setting, or any free port",
    parse: wholeNumber(1, 65_535),
  },
];

export function loginCommand(): Command {
  const command = new Command("login")
    .description("Log in to a cluster and save a token for later commands.")
    .argument("[principal]", "principal to log in as with a password; omit it to enter a token")
    .option("--sso", "log in through the cluster's OpenID Connect provider in a browser")
    .addHelpText("after", "\nThe password or token is read from a prompt or from standard input.");
  return withSettings(command, [mastersSetting, ...SSO_SETTINGS]).action(login);
}

export function logoutCommand(): Command {
  const command = new Command("logout").description("Log out of a cluster and revoke the saved token.");
  return withSettings(command, [mastersSetting]).action(logout);
}

async function login(principal: string | undefined, flags: LoginFlags): Promise<void> {
  const { master } = flags;
  if (principal !== undefined && flags.sso === true) throw new Error("--sso cannot be used with a principal");
  const credential =
    flags.sso === true ? { token: await signInWithProvider(flags) } : await promptForCredential(principal);
  useCredential(credential);
  const target = { masters: master, deadlineMs: performance.now() + LEADER_TIMEOUT_MS };
  const leader = await findLeader(target).catch((error: unknown) => {
    throw flags.sso === true && error instanceof AccessDeniedError
      ? new AccessDeniedError(SIGN_IN_REFUSED)
      : error;
  });
  const status = await fetchAnyStatus([leader]);
  const reusesToken = flags.sso !== true && credential.token !== undefined;
  const token = reusesToken
    ? credential.token
    : (await callLeader(target, "POST /tepui/v1/login", { body: {} })).token;
  useCredential({ token });
  const { name, role, memberships = [] } = await callLeader(target, "GET /tepui/v1/whoami");
  if (name === null) throw new Error("login failed: the cluster did not recognize the password or token");
  const masters = [...new Set([...master, ...status.members.map(({ apiAddress }) => apiAddress)])];
  const ca = trustFromEnvironment()?.ca;
  await saveLogin(status.clusterId ?? leader, {
    masters,
    principal: name,
    token,
    ...(ca === undefined ? {} : { ca: String(ca) }),
  });
  const roles = memberships.map((each) => `${each.role} of ${each.namespace}`);
  if (role !== null && (role !== "member" || roles.length === 0)) roles.unshift(role);
  print(
    `Logged in as ${name}${roles.length === 0 ? "" : ` (${roles.join(", ")})`}. The token is saved in ${loginsFile()}`,
  );
}

async function promptForCredential(principal: string | undefined): Promise<Credential> {
  const secret = await readSecret(principal === undefined ? "Token: " : `Password for ${principal}: `);
  // A token identifies its principal, so a principal that is passed with a token is ignored.
  const isTokenInput = principal === undefined || isToken(secret.trim());
  return isTokenInput ? { token: secret.trim() } : { principal, secret };
}

/** Returns an ID token from the OpenID Connect provider. */
async function signInWithProvider(flags: LoginFlags): Promise<string> {
  // Every master serves the provider's settings without authentication.
  const responses = knownMasters(flags.master).addresses.map((master) =>
    requestJson(`http://${master}/tepui/v1/sign-in`),
  );
  const { issuer, client_id, client_secret, redirect_port, scopes } = (await Promise.any(responses).catch(
    throwFirstError,
  )) as {
    readonly issuer: string;
    readonly client_id: string;
    readonly client_secret?: string;
    readonly redirect_port?: number;
    readonly scopes?: readonly string[];
  };
  const { signIn } = await import("./browser-login.ts");
  return await signIn({
    issuer,
    clientId: client_id,
    clientSecret: flags.oidcClientSecret?.trim() || client_secret,
    redirectPort: flags.oidcRedirectPort ?? redirect_port,
    scopes,
  });
}

function throwFirstError(error: unknown): never {
  throw error instanceof AggregateError ? error.errors[0] : error;
}

async function logout({ master }: LoginFlags): Promise<void> {
  const found = await findLogin(master);
  if (found === undefined) throw new Error("not logged in to this cluster");
  await saveLogin(found.cluster, null);
  // The request revokes its own credential, and one in the environment would take precedence over the saved token.
  useCredential({ token: found.login.token });
  const isRevoked = await callLeader(electionTarget(master), "DELETE /tepui/v1/login").then(
    () => true,
    () => false,
  );
  print(
    `Logged out ${found.login.principal}${isRevoked ? "" : "; the token could not be revoked and stays valid until it expires"}`,
  );
}

interface Credential {
  readonly token?: string;
  readonly principal?: string;
  readonly secret?: string;
}

/** Sets the credential for this process's requests. */
function useCredential(credential: Credential): void {
  const { token = "", principal = "", secret = "" } = credential;
  Object.assign(process.env, { TEPUI_TOKEN: token, TEPUI_PRINCIPAL: principal, TEPUI_SECRET: secret });
}
