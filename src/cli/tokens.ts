// `tepui tokens`: what callers show instead of a secret. The cluster keeps their hashes; a token itself is shown once.
import { Command } from "commander";
import { CALLER_ROLES } from "../access/callers.ts";
import { clusterTarget, queryLeader, sendToLeader } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { wholeNumber, withSettings } from "./settings.ts";
import { table } from "./table.ts";
import { print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

const PATH = "/tepui/v1/tokens";
const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 24 * HOUR_SECONDS;
const HOURS_MAX = 1_000;
const DAYS_MAX = 3_650;

const NO_ROLE_WARNING =
  "Warning: this token has no role, so it may do everything that no ACL denies, including managing tokens. " +
  `Limit it with --role (${CALLER_ROLES.join(", ")}).`;

interface TokenView {
  readonly id: string;
  readonly principal: string;
  readonly role: string | null;
  readonly createdAt: number;
  readonly expiresInMs: number | null;
}

interface CreateFlags extends OperatorFlags {
  readonly role?: string;
  readonly days?: number;
  readonly hours?: number;
}

export function tokensCommand(): Command {
  const command = new Command("tokens").description(
    "make, list and withdraw tokens by which callers are known",
  );
  withSettings(
    command
      .command("create")
      .description("make a token and show it, this once")
      .argument("<principal>", "whose it is")
      .action(create),
    [
      {
        flags: "--role <role>",
        description: "what its holder may do where no ACL says it; left out: whatever the ACLs leave open",
        variable: "TEPUI_TOKEN_ROLE",
        choices: CALLER_ROLES,
      },
      {
        flags: "--days <number>",
        description: "how long it holds",
        defaultText: "until it is revoked",
        parse: wholeNumber(1, DAYS_MAX),
      },
      {
        flags: "--hours <number>",
        description: "the same for a shorter time",
        parse: wholeNumber(1, HOURS_MAX),
        variable: "TEPUI_TOKEN_HOURS",
      },
      ...operatorSettings,
    ],
  );
  withSettings(command.command("list").description("the tokens that hold").action(watched(list)), [
    watchSetting,
    ...operatorSettings,
  ]);
  withSettings(
    command
      .command("revoke")
      .description("withdraw tokens, at once on masters and within ten seconds on agents")
      .argument("<id...>", "of `tepui tokens list`, or what a token has behind `tepui_`")
      .action(revoke),
    operatorSettings,
  );
  return command;
}

async function create(principal: string, flags: CreateFlags): Promise<void> {
  const { days = 0, hours = 0 } = flags;
  const seconds = days * DAY_SECONDS + hours * HOUR_SECONDS || null;
  const body = { principal, role: flags.role ?? null, seconds };
  const made = JSON.parse(await sendToLeader(clusterTarget(flags), "POST", PATH, body)) as {
    readonly token: string;
  };
  if (flags.json === true) printJson(made);
  else print(made.token);
  if (flags.role === undefined) print(NO_ROLE_WARNING, process.stderr);
}

async function list(flags: OperatorFlags): Promise<void> {
  const { tokens } = (await queryLeader(PATH, clusterTarget(flags))) as {
    readonly tokens: readonly TokenView[];
  };
  if (flags.json === true) printJson(tokens);
  else if (tokens.length === 0) print("There are none. Make one with tepui tokens create PRINCIPAL");
  else {
    const rows = tokens.map((token) => [
      token.id,
      token.principal,
      token.role ?? "",
      new Date(token.createdAt).toISOString(),
      endOf(token),
    ]);
    print(table(["ID", "PRINCIPAL", "ROLE", "CREATED", "EXPIRES"], rows));
  }
}

function endOf({ expiresInMs }: TokenView): string {
  if (expiresInMs === null) return "never";
  const seconds = expiresInMs / 1_000;
  if (seconds > 2 * DAY_SECONDS) return `in ${Math.ceil(seconds / DAY_SECONDS)} days`;
  const hours = Math.ceil(seconds / HOUR_SECONDS);
  return `in ${hours} ${hours === 1 ? "hour" : "hours"}`;
}

async function revoke(ids: readonly string[], flags: OperatorFlags): Promise<void> {
  for (const id of ids) {
    // Whoever has found a token somewhere may give it as it is.
    const short = id.replace(/^tepui_/, "").replace(/_.*/, "");
    await sendToLeader(clusterTarget(flags), "DELETE", `${PATH}?${new URLSearchParams({ id: short })}`);
    print(`${short} is revoked`);
  }
}
