// `tepui tokens`: manages API tokens. The cluster stores only their hashes, so a token is printed only when it is
// created.

import { Command } from "commander";
import { TOKEN_SECONDS_DEFAULT } from "../../../access/limits.ts";
import { PRINCIPAL_ROLES } from "../../../access/principal.ts";
import type { ItemOf } from "../../../contract/calls/route-request.ts";
import { isScoped, requireNamespace } from "../../../host/definitions/namespace-scope.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { wholeNumber, withSettings } from "../../flags/settings.ts";
import { printList } from "../../output/table.ts";
import { print, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";

const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 24 * HOUR_SECONDS;
const HOURS_MAX = 1_000;
const DAYS_MAX = 3_650;

type TokenView = ItemOf<"GET /tepui/v1/tokens", "tokens">;

interface CreateFlags extends OperatorFlags, NamespaceFlags {
  readonly role?: string;
  readonly days?: number;
  readonly hours?: number;
  readonly neverExpires?: boolean;
}

export function tokensCommand(): Command {
  const command = new Command("tokens").description("create, list and revoke API tokens");
  const creation = withSettings(command.command("create"), [
    {
      flags: "--role <role>",
      description:
        "access role that applies where no ACL matches; required. With --namespace: admin, developer (the default) or viewer",
      variable: "TEPUI_TOKEN_ROLE",
      choices: [...PRINCIPAL_ROLES, "developer"],
    },
    {
      flags: "--days <number>",
      description: "lifetime in days",
      defaultText: `${TOKEN_SECONDS_DEFAULT / DAY_SECONDS}, without --hours`,
      parse: wholeNumber(1, DAYS_MAX),
    },
    {
      flags: "--hours <number>",
      description: "lifetime in hours, added to --days",
      parse: wholeNumber(1, HOURS_MAX),
      variable: "TEPUI_TOKEN_HOURS",
    },
    {
      flags: "--never-expires",
      description: "keep the token valid until it is revoked, for a daemon that cannot get a new one",
    },
    ...operatorSettings,
  ])
    .description("create a token and print it; it cannot be retrieved later")
    .argument(
      "<principal>",
      "principal that the token authenticates as; in a namespace, it becomes NAMESPACE:PRINCIPAL",
    )
    .action(create);
  withNamespace(creation, undefined, "make the token a member of this namespace, and valid only there");
  withSettings(command.command("list").description("list valid tokens").action(withWatch(list)), [
    watchSetting,
    ...operatorSettings,
  ]);
  addShow(command, operatorSettings, {
    noun: "token",
    description: "show a token's principal, role and expiry, but not the token itself",
    argument: ["<token>", "a token id from `tepui tokens list`, or a principal with one token"],
    fetch: fetchTokens,
    namesOf: ({ id, principal }) => [id, principal],
    fieldsOf: (token) => ({ ...token, expiresInMs: undefined, expires: formatExpiry(token) }),
  });
  withSettings(command.command("revoke"), operatorSettings)
    .description("revoke tokens; takes effect everywhere within ten seconds")
    .argument("<id...>", "a token id from `tepui tokens list`, or the token itself")
    .action(revoke);
  return command;
}

async function create(principal: string, flags: CreateFlags): Promise<void> {
  const { role, days = 0, hours = 0, neverExpires = false } = flags;
  if (neverExpires && days + hours > 0)
    throw new Error("--never-expires cannot be used with --days or --hours");
  const seconds = neverExpires ? null : days * DAY_SECONDS + hours * HOUR_SECONDS || undefined;
  const namespace = isScoped(flags) ? requireNamespace(flags) : undefined;
  if (role === "developer" && namespace === undefined)
    throw new Error("the role developer needs --namespace");
  const body = { principal, role, seconds, namespace };
  const created = await callLeader(clusterTarget(flags), "POST /tepui/v1/tokens", { body });
  printResult(flags, created, created.token);
  const { expiresInMs } = created;
  if (seconds === undefined && expiresInMs !== null && process.stderr.isTTY)
    print(
      `The token expires ${formatExpiry({ expiresInMs })}. --days or --never-expires changes that.`,
      process.stderr,
    );
}

async function fetchTokens(flags: OperatorFlags): Promise<readonly TokenView[]> {
  return (await callLeader(clusterTarget(flags), "GET /tepui/v1/tokens")).tokens;
}

async function list(flags: OperatorFlags): Promise<void> {
  const none = "No tokens. Create one with: tepui tokens create PRINCIPAL --role ROLE";
  printList(flags, await fetchTokens(flags), none, {
    ID: ({ id }) => id,
    PRINCIPAL: ({ principal }) => principal,
    ROLE: ({ namespace, role, memberRole }) =>
      namespace === undefined ? (role ?? "") : `${memberRole} of ${namespace}`,
    CREATED: ({ createdAt }) => new Date(createdAt).toISOString(),
    EXPIRES: formatExpiry,
    CREATOR: ({ createdBy }) => createdBy ?? "",
  });
}

function formatExpiry({ expiresInMs }: Pick<TokenView, "expiresInMs">): string {
  if (expiresInMs === null) return "never";
  const seconds = expiresInMs / 1_000;
  if (seconds > 2 * DAY_SECONDS) return `in ${Math.ceil(seconds / DAY_SECONDS)} days`;
  return `in ${formatCount(Math.ceil(seconds / HOUR_SECONDS), "hour")}`;
}

async function revoke(ids: readonly string[], flags: OperatorFlags): Promise<void> {
  for (const id of ids) {
    // Accepts a whole token too, such as one that has leaked.
    const tokenId = id.replace(/^tepui_/, "").replace(/_.*/, "");
    await callLeader(clusterTarget(flags), "DELETE /tepui/v1/tokens", { query: { id: tokenId } });
    print(`${tokenId} is revoked`);
  }
}
