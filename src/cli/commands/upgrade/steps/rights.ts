// The upgrade steps that concern users, tokens and their rights.
import type { ItemOf } from "../../../../contract/calls/route-request.ts";
import type { ReleaseStep, Survey } from "../survey.ts";

type Token = ItemOf<"GET /tepui/v1/tokens", "tokens">;

/** The ingress and `tepui pool run` are viewers that read no variables. */
const BUILT_IN_VIEWER = /^(tepui-ingress|pool-runner\/)/;

/** The lifetime of a token that stands in for a client certificate. */
const STAND_IN_MS = 5 * 60_000;

export const RIGHTS_STEPS: readonly ReleaseStep[] = [
  {
    since: 17,
    when: "before",
    text: "Give every single sign-on user a rule in --oidc-roles, such as hd:example.com=member, because an account that matches none is refused. The logins of viewers and members may have matched none.",
    async find(survey) {
      if ((await survey.fromLeader("/tepui/v1/sign-in")) === null) return false;
      const logins = await tokens(
        survey,
        (each) => isLogin(each) && /^(viewer|member)$/.test(`${each.role}`),
      );
      return logins.length === 0 || logins;
    },
  },
  {
    since: 17,
    when: "before",
    text: "Viewers no longer read the values of variables. If one of these, or a viewer with a password or a certificate, needs them, make it a developer of the namespace or an operator.",
    find: (survey) =>
      tokens(survey, ({ role, principal }) => role === "viewer" && !BUILT_IN_VIEWER.test(principal)),
  },
  {
    since: 17,
    when: "before",
    text: "In the scripts that created these tokens, pass --role to tepui tokens create, and --never-expires if a token must last over 90 days. Existing tokens keep their rights and their lifetimes, so replace those without a role.",
    find: (survey) =>
      tokens(
        survey,
        (each) =>
          each.createdBy !== undefined &&
          !BUILT_IN_VIEWER.test(each.principal) &&
          (each.role === null || each.expiresInMs === null),
      ),
  },
  {
    since: 17,
    when: "before",
    text: "Add --keep-tokens or --revoke-tokens to tepui restore and tepui recover in your scripts and runbooks.",
    find: async () => true,
  },
  {
    since: 17,
    when: "after",
    text: "Revoke these logins with tepui tokens revoke, and let their users log in again. Only a login from after the finalization ends with its password.",
    find: (survey) => tokens(survey, isLogin),
  },
];

/** A login has no creator, and always expires. */
function isLogin({ createdBy, namespace, expiresInMs }: Token): boolean {
  return createdBy === undefined && namespace === undefined && (expiresInMs ?? 0) > STAND_IN_MS;
}

async function tokens(survey: Survey, isAffected: (token: Token) => boolean): Promise<readonly string[]> {
  const all = (await survey.tokens()) as readonly Token[];
  return all.filter(isAffected).map(({ principal, id }) => `${principal} (${id})`);
}
