// `tepui pool`: creates, changes, shows and deletes pools of machines.

import { Command } from "commander";
import { parseAttributes } from "../../../host/config/agent-resources.ts";
import { type PoolInfo, type PoolRequest, runnerText } from "../../../kernel/agents/pools.ts";
import { toTextAttribute } from "../../../placement/attributes.ts";
import { POOL_MACHINES_MAX, POOL_ORDER_MAX, POOL_TIMEOUT_MS_MAX } from "../../../state/pools/limits.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { sendChange } from "../../client/volume-backups.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { parseRequirements } from "../../flags/resource-amounts.ts";
import { type Setting, validated, wholeNumber, withSettings } from "../../flags/settings.ts";
import { table, tableOf } from "../../output/table.ts";
import { print, printJson, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { fieldLines } from "../show.ts";
import { createToken, invite, inviteSettings } from "./credentials.ts";
import { type RunFlags, run, runSettings } from "./run.ts";

interface PoolFlags extends OperatorFlags, Omit<PoolRequest, "name" | "machine" | "attributes"> {
  readonly machine?: string | false;
  readonly attributes?: string;
}

/** The variables have the prefix TEPUI_POOL_, because TEPUI_ATTRIBUTES is that of an agent. */
const SETTINGS: readonly Setting[] = [
  {
    flags: "--min <n>",
    description: "machines that the leader keeps even without work; 0 at first",
    parse: wholeNumber(0, POOL_MACHINES_MAX),
  },
  {
    flags: "--max <n>",
    description: "the most machines that may join; 100 at first, but --machine needs it",
    parse: wholeNumber(0, POOL_MACHINES_MAX),
  },
  {
    flags: "--machine <resources>",
    description: 'what each machine offers, such as "cpus:8;mem:31G"; the leader then sizes the pool',
    parse: parseRequirements,
  },
  {
    flags: "--attributes <text>",
    description: 'the attributes that each such machine has, such as "zone:z1;ssd:yes"',
    parse: (text: string) => validated(text, parseAttributes),
  },
  {
    flags: "--boot-seconds <n>",
    description: "deletes an ordered machine that has not joined after this time; 600 at first",
    parse: wholeNumber(1, POOL_TIMEOUT_MS_MAX / 1_000),
  },
  {
    flags: "--idle-seconds <n>",
    description: "deletes a closed machine this long after its last job; 60 at first",
    parse: wholeNumber(0, POOL_TIMEOUT_MS_MAX / 1_000),
  },
  { flags: "--ephemeral", description: "its machines may vanish, so they get no local volumes" },
  { flags: "--reserved", description: "only work that asks for the pool runs on it" },
  {
    flags: "--order <n>",
    description: "pools with a lower number grow first; 0 at first",
    parse: wholeNumber(0, POOL_ORDER_MAX),
  },
].map((each) => ({
  ...each,
  variable: `TEPUI_POOL_${/\w[\w-]*/.exec(each.flags)?.[0].toUpperCase().replace("-", "_")}`,
}));

export function poolCommand(): Command {
  const command = new Command("pool").description("manage pools of like machines");
  const add = (name: string, description: string, settings: readonly Setting[] = []) =>
    withSettings(command.command(name), [...settings, ...operatorSettings]).description(description);
  const NAME = ["<name>", "name of the pool"] as const;
  add("create", "create a pool, which agents join with --pool", SETTINGS)
    .argument(...NAME)
    .action(async (name: string, flags: PoolFlags) => {
      const body = { name: name.trim(), ...requestOf(flags) };
      printPool(await sendChange(flags, "POST /tepui/v1/pools", { body }), flags);
    });
  add("update", "change the given settings of a pool; running tasks stay", SETTINGS)
    .argument(...NAME)
    .option("--no-machine", "stop sizing the pool")
    .option("--no-ephemeral", "make its machines permanent")
    .option("--no-reserved", "let any work run on it")
    .action(update);
  add("list", "list the pools with their size, wanted size and machine hours", [watchSetting]).action(
    withWatch(list),
  );
  add("show", "show a pool and its machines")
    .argument(...NAME)
    .action(async (name: string, flags: OperatorFlags) =>
      printPool(
        await callLeader(clusterTarget(flags), "GET /tepui/v1/pools/{name}", {
          params: { name: nameOf(name) },
        }),
        flags,
      ),
    );
  add("delete", "delete a pool that has no machines")
    .argument(...NAME)
    .action(async (name: string, flags: OperatorFlags) => {
      await sendChange(flags, "DELETE /tepui/v1/pools/{name}", { params: { name: nameOf(name) } });
      printResult(flags, { deleted: name.trim() }, `Deleted pool ${name.trim()}.`);
    });
  add("delete-machine", "delete a machine that the pool keeps without an agent, with the data on it")
    .argument(...NAME)
    .argument("<machine>", "name of the machine, as in tepui pool show")
    .action(deleteMachine);
  add("invite", "create an invitation that admits agents to the pool until you revoke it", inviteSettings)
    .argument(...NAME)
    .action((name: string, flags: OperatorFlags) => invite(nameOf(name), flags));
  add("token", "create a token that can only run this pool")
    .argument(...NAME)
    .action((name: string, flags: OperatorFlags) => createToken(nameOf(name), flags));
  add("run", "create and delete the machines that the leader orders, until it is stopped", runSettings)
    .argument(...NAME)
    .action((name: string, flags: RunFlags) => run(nameOf(name), flags));
  return command;
}

function nameOf(name: string): string {
  if (name.trim() === "") throw new Error("the pool's name is empty");
  return name.trim();
}

function requestOf(flags: PoolFlags): object {
  const { min, max, order, bootSeconds, idleSeconds, ephemeral, reserved, machine, attributes } = flags;
  const pairs = parseAttributes(attributes ?? "").map(toTextAttribute);
  return {
    min,
    max,
    order,
    bootSeconds,
    idleSeconds,
    ephemeral,
    reserved,
    machine: machine === false ? null : machine,
    attributes: attributes === undefined ? undefined : Object.fromEntries(pairs.map((a) => [a.name, a.text])),
  } satisfies Partial<Record<keyof PoolRequest, unknown>>;
}

async function update(name: string, flags: PoolFlags): Promise<void> {
  const body = requestOf(flags);
  if (Object.values(body).every((value) => value === undefined))
    throw new Error("nothing to change; pass a setting, such as --max 10");
  printPool(
    await sendChange(flags, "PUT /tepui/v1/pools/{name}", { params: { name: nameOf(name) }, body }),
    flags,
  );
}

async function deleteMachine(name: string, given: string, flags: OperatorFlags): Promise<void> {
  const machine = given.trim();
  if (machine === "") throw new Error("the machine's name is empty");
  const params = { name: nameOf(name), machine };
  await sendChange(flags, "DELETE /tepui/v1/pools/{name}/machines/{machine}", { params });
  const lines = [`Ordered the deletion of ${machine}, which tepui pool run carries out.`];
  printResult(flags, { deleting: machine }, lines);
}

async function list(flags: OperatorFlags): Promise<void> {
  const { pools } = await callLeader(clusterTarget(flags), "GET /tepui/v1/pools");
  if (flags.json === true) return printJson(pools);
  if (pools.length === 0) return print("There are no pools. Create one with: tepui pool create NAME");
  const rows = pools.map((pool) => [
    pool.name,
    ...[pool.size, pool.wanted ?? "-", pool.min, pool.max, pool.machineHours.toFixed(1)].map(String),
    pool.machine ?? "-",
    traitsOf(pool) || "-",
  ]);
  print(table(["NAME", "SIZE", "WANTED", "MIN", "MAX", "HOURS", "MACHINE", "TYPE"], rows));
}

function traitsOf(pool: PoolInfo): string {
  return (["ephemeral", "reserved"] as const).filter((trait) => pool[trait]).join(", ");
}

function printPool(pool: PoolInfo, flags: OperatorFlags): void {
  const { name, machines, problems, machineHours, hasRunner, ephemeral: _, reserved: __, ...rest } = pool;
  const poolRun = hasRunner === null ? null : runnerText(name, hasRunner);
  const fields = fieldLines({
    name,
    type: traitsOf(pool),
    ...rest,
    machineHours: machineHours.toFixed(1),
    poolRun,
  });
  const machineLines = tableOf(machines, {
    MACHINE: (each) => each.name,
    PHASE: ({ phase }) => phase,
    SINCE: ({ since }) => new Date(since).toISOString(),
    AGENT: ({ agentId }) => agentId ?? "-",
    "STAYS BECAUSE": ({ reason }) => reason ?? "-",
  });
  printResult(flags, pool, [
    ...fields,
    ...(problems.length === 0 ? [] : ["", ...problems]),
    ...(machines.length === 0 ? [] : ["", ...machineLines]),
  ]);
}
