// Draws a user's commands on services, and writes them as command lines.
import type { Random } from "../../../../src/kernel/ports.ts";
import { chance, pick } from "../../../../src/kernel/random.ts";
import { type Command, type Model, NAMES, type Name } from "./model.ts";
import { appOf, commandOf, ROUTE_LABEL, ruleOf } from "./observe.ts";

const KINDS = [
  "apply",
  "apply",
  "update",
  "canary",
  "scale",
  "scale",
  "restart",
  "promote",
  "rollback",
  "rollback",
] as const;

/** Draws few commands that are refused. @param step makes the names of versions unique */
export function drawCommand(random: Random, model: Model, step: number): Command {
  for (;;) {
    const command = drawAny(random, step);
    if (model.accepts(command) || chance(random, 1 / 5)) return command;
  }
}

function drawAny(random: Random, step: number): Command {
  const [kind, name, force] = [pick(random, KINDS), pick(random, NAMES), chance(random, 1 / 2)];
  const version = () => `${chance(random, 1 / 4) ? "broken" : "v"}${step}`;
  if (kind === "apply") {
    const names = NAMES.filter((each) => each === name || chance(random, 2 / 3));
    return {
      kind,
      force,
      updates: names.map((name) => ({ name, version: version(), canary: chance(random, 1 / 2) })),
    };
  }
  if (kind === "update" || kind === "canary")
    return { kind: "update", name, force, version: version(), canary: kind === "canary" || undefined };
  return kind === "scale" ? { kind, name, force, count: pick(random, [1, 2, 3]) } : { kind, name, force };
}

export function definitionOf(name: Name, version: string, canary = false): object {
  return appOf(name, version, {
    env: { V: version, PASSWORD: { secret: "password" } },
    secrets: { password: { source: "shop/password" } },
    dependencies: name === "front" ? ["/shop/web"] : [],
    labels: { TEPUI_SHUTDOWN_DELAY_SECONDS: "0", ...(canary && { TEPUI_CANARY: "1" }) },
  });
}

/** @returns the command line and its standard input */
export function lineOf(command: Command, isDetached: boolean): readonly [string, object?] {
  const flags = `${command.force ? " --force" : ""}${isDetached ? " -d" : ""}`;
  if (command.kind === "apply")
    return [
      `service apply -${flags}`,
      command.updates.map((each) => definitionOf(each.name, each.version, each.canary)),
    ];
  const line = `service ${command.kind} ${command.name}${flags}`;
  if (command.kind !== "update") return [command.kind === "scale" ? `${line} ${command.count}` : line];
  const { name, version, canary } = command;
  const fields = `-e V=${version} --label ${ROUTE_LABEL}=${ruleOf(name, version)}`;
  return [`${line}${canary ? " --canary 1" : ""} ${fields} -- '${commandOf(version)}'`];
}
