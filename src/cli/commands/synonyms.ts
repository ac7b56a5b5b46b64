// The other names under which commands can be typed. Only whole words match, never prefixes or near misses.
import type { Command } from "commander";

const LIST = ["ls", "list"];
const SHOW = ["show", "inspect", "describe", "get", "info", "status"];
const REMOVE = ["rm", "remove", "delete"];

/** Top-level commands. `log` and `logs` are different commands. */
const COMMAND_SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  state: ["status"],
  app: ["apps"],
  job: ["jobs"],
  kubernetes: ["k8s"],
  network: ["networks"],
  volume: ["volumes"],
  image: ["images"],
  layer: ["layers"],
  orphans: ["orphan"],
  secret: ["secrets"],
  members: ["member", "masters"],
  frameworks: ["framework"],
  roles: ["role"],
  quota: ["quotas"],
  weights: ["weight"],
  store: ["stores"],
  namespace: ["namespaces", "ns"],
  agents: ["node", "nodes"],
  pool: ["pools"],
  tokens: ["token"],
  certificates: ["certificate"],
  bundle: ["bundles"],
  events: ["event"],
};

/** A daemon takes only flags, so with a subcommand its name means the group. scripts/bundling.mjs has the same rule. */
export const DAEMON_GROUPS: ReadonlyMap<string, string> = new Map([
  ["services", "service"],
  ["agent", "agents"],
  ["master", "members"],
]);

/** The subcommands whose synonyms do not follow from their names. */
const SUBCOMMAND_SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  "job stop": ["cancel"],
  "dns lookup": SHOW,
  "log cat": ["show"],
};

/** These do more than remove an entry from a list, and cannot be undone. `rm` names them, but does not run them. */
const INSTEAD_OF_REMOVE: Readonly<Record<string, readonly string[]>> = {
  agents: ["drain", "mark-gone"],
  frameworks: ["teardown"],
  tokens: ["revoke"],
  certificates: ["revoke"],
};

/** Lists without subcommands. In a list that takes a filter, `ls` is that filter. */
const PLAIN_LISTS = ["roles", "orphans"];

/** Replaces a synonym of a top-level command, without loading any command. @param args from the command's name on */
export function resolveCommand([word, ...rest]: readonly string[]): readonly string[] {
  if (word === undefined) return [];
  const [next = "-"] = rest;
  const group = next.startsWith("-") ? undefined : DAEMON_GROUPS.get(word);
  const name = group ?? Object.entries(COMMAND_SYNONYMS).find(([, each]) => each.includes(word))?.[0] ?? word;
  return [name, ...(PLAIN_LISTS.includes(name) && LIST.includes(next) ? rest.slice(1) : rest)];
}

/** Gives a top-level command and all its subcommands their synonyms. */
export function withSynonyms(command: Command): Command {
  addSubcommandSynonyms(command);
  return command.aliases(COMMAND_SYNONYMS[command.name()] ?? []);
}

function addSubcommandSynonyms(group: Command): void {
  const taken = group.commands.map((each) => each.name());
  for (const command of group.commands) {
    const synonyms =
      SUBCOMMAND_SYNONYMS[`${group.name()} ${command.name()}`] ??
      [LIST, SHOW, REMOVE].find((each) => each.includes(command.name()));
    command.aliases(synonyms?.filter((name) => !taken.includes(name)) ?? []);
    addSubcommandSynonyms(command);
  }
}

/** The error for `rm` in a group that has a more specific command. */
export function removalHint(group: string, word = ""): string | undefined {
  const commands = REMOVE.includes(word) ? INSTEAD_OF_REMOVE[group] : undefined;
  const lines = commands?.map((name) => `tepui ${group} ${name}`);
  return lines && `unknown command '${word}'; did you mean ${lines.join(" or ")}?`;
}

/** The error for a subcommand that is typed without its group, as in Docker's CLI. */
export function groupHint(word = ""): string | undefined {
  const [name] = [LIST, SHOW, REMOVE].find((each) => each.includes(word)) ?? [];
  if (name === undefined) return undefined;
  const forTasks = { ls: "ps", rm: "stop" }[name] ?? "why";
  return `unknown command '${word}'; did you mean tepui service ${name}, tepui job ${name} or tepui volume ${name}? For tasks, use tepui ${forTasks}`;
}
