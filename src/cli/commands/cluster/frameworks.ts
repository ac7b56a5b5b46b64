// `tepui frameworks`: lists frameworks, and tears down an abandoned framework, for example after its scheduler lost its
// ID.

import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import { RejectedError } from "../../client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { confirm, yesSetting } from "../../output/confirm.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { addShow } from "../show.ts";

const LIST_COMMAND = "tepui frameworks list";
/** The most tasks to list in the confirmation prompt. */
const TASKS_LISTED_MAX = 10;

/** The fields of a framework in the `/state` response that this command reads. */
export interface FrameworkRow {
  readonly id: string;
  readonly name: string;
  readonly role?: string;
  readonly roles?: readonly string[];
  readonly connected: boolean;
  /** Seconds since the epoch. */
  readonly registered_time: number;
  readonly tasks: readonly { readonly id: string }[];
  readonly unreachable_tasks: readonly { readonly id: string }[];
}

interface FrameworksState {
  readonly frameworks: readonly FrameworkRow[];
  readonly completed_frameworks: readonly FrameworkRow[];
}

interface TeardownFlags extends OperatorFlags {
  readonly yes?: boolean;
}

export function frameworksCommand(): Command {
  const command = new Command("frameworks").description("list and tear down frameworks");
  withSettings(command.command("list"), [watchSetting, ...operatorSettings])
    .description("list frameworks with their connection state and number of tasks")
    .action(withWatch(list));
  addShow(command, operatorSettings, {
    noun: "framework",
    description: "show a framework's roles, connection state and number of tasks",
    argument: ["<framework>", "framework ID, or a unique name"],
    fetch: async (flags: OperatorFlags) => (await fetchFrameworksState(flags)).frameworks,
    namesOf: ({ id, name }) => [id, name],
    fieldsOf: (framework) => ({
      id: framework.id,
      name: framework.name,
      roles: framework.roles ?? framework.role,
      state: framework.connected ? "connected" : "disconnected",
      subscribedAt: framework.registered_time * 1_000,
      tasks: tasksOf(framework).length,
    }),
  });
  withSettings(command.command("teardown"), [yesSetting, ...operatorSettings])
    .description("remove a framework and kill all its tasks; its ID cannot be used again")
    .argument("<framework>", "framework ID, or a unique name")
    .action(teardown);
  return command;
}

async function list(flags: OperatorFlags): Promise<void> {
  const { frameworks } = await fetchFrameworksState(flags);
  if (flags.json === true) printJson(frameworks);
  else print(frameworks.length === 0 ? "No frameworks are subscribed." : frameworksTable(frameworks));
}

export function frameworksTable(frameworks: readonly FrameworkRow[]): readonly Line[] {
  const rows = frameworks.map((framework) => [
    framework.id,
    framework.name,
    (framework.roles ?? [framework.role ?? "*"]).join(","),
    framework.connected ? "connected" : "disconnected",
    `${new Date(framework.registered_time * 1_000).toISOString().slice(0, 19)}Z`,
    String(tasksOf(framework).length),
  ]);
  return table(["ID", "NAME", "ROLES", "STATE", "SINCE", "TASKS"], rows);
}

async function teardown(idOrName: string, flags: TeardownFlags): Promise<void> {
  const framework = findFramework(idOrName, await fetchFrameworksState(flags));
  if (flags.json !== true) print(describeTeardown(framework));
  if (flags.yes !== true && !(await confirm("teardown"))) {
    print("Nothing was changed.");
    process.exitCode = EXIT.failed;
    return;
  }
  await sendTeardown(framework, flags);
  if (flags.json === true) await list(flags);
  else print("The framework was removed. Its tasks are being killed.");
}

/** Finds a framework by ID, then by name. @throws Error if no framework matches, or several do */
export function findFramework(
  idOrName: string,
  { frameworks, completed_frameworks }: FrameworksState,
): FrameworkRow {
  const found = frameworks.filter(({ id }) => id === idOrName);
  const named = found.length > 0 ? found : frameworks.filter(({ name }) => name === idOrName);
  const [first, second] = named;
  if (first !== undefined && second === undefined) return first;
  if (first !== undefined) {
    const candidates = named.map(
      ({ id, connected, ...rest }) =>
        `${id} (${connected ? "connected" : "disconnected"}, ${formatCount(tasksOf(rest).length, "task")})`,
    );
    throw new Error(`"${idOrName}" matches ${named.length} frameworks; use an ID: ${candidates.join(", ")}`);
  }
  const isCompleted = completed_frameworks.some(({ id, name }) => id === idOrName || name === idOrName);
  throw new Error(
    isCompleted
      ? `framework "${idOrName}" has already been removed`
      : `framework "${idOrName}" not found; see ${LIST_COMMAND}`,
  );
}

function describeTeardown(framework: FrameworkRow): string {
  const { id, name, connected } = framework;
  const tasks = tasksOf(framework);
  const names = tasks.slice(0, TASKS_LISTED_MAX).map((task) => task.id);
  const more = tasks.length - names.length;
  const listed = tasks.length === 0 ? "" : `: ${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
  const scheduler = connected
    ? "Its scheduler is connected and will be disconnected."
    : "Its scheduler is not connected.";
  return `This removes framework "${name}" (${id}) and kills its ${formatCount(tasks.length, "task")}${listed}. ${scheduler}`;
}

function tasksOf({ tasks, unreachable_tasks }: Pick<FrameworkRow, "tasks" | "unreachable_tasks">) {
  return [...tasks, ...unreachable_tasks];
}

/** A retry after a leader change may find the framework already removed, which counts as success. */
async function sendTeardown({ id }: FrameworkRow, flags: OperatorFlags): Promise<void> {
  const call = { type: "TEARDOWN", teardown: { framework_id: { value: id } } };
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent: true, checkWith: LIST_COMMAND });
  } catch (error) {
    if (!(error instanceof RejectedError && error.code === "framework-not-found")) throw error;
  }
}

async function fetchFrameworksState(flags: OperatorFlags): Promise<FrameworksState> {
  return (await queryLeader("/state", clusterTarget(flags))) as FrameworksState;
}
