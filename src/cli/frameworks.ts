// `tepui frameworks`: the frameworks of a cluster, and ending one that nobody else ends: its scheduler is gone for good, or
// was started again without its id.
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { isAgreed } from "./agreement.ts";
import { RejectedError } from "./client/http.ts";
import { clusterTarget, operatorUpdate, queryLeader } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { withSettings } from "./settings.ts";
import { table } from "./table.ts";
import { type Line, print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

const LOOK = "tepui frameworks list";
/** Tasks that are named before they are ended. */
const TASKS_SHOWN_MAX = 10;

/** What of a framework in the answer of `/state` is looked at. */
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
  const command = new Command("frameworks").description("show frameworks, and end one with all its tasks");
  withSettings(
    command
      .command("list")
      .description("frameworks, whether their schedulers are connected, and how many tasks they have")
      .action(watched(list)),
    [watchSetting, ...operatorSettings],
  );
  withSettings(
    command
      .command("teardown")
      .description("kill all tasks of a framework and forget it; its scheduler cannot come back under its id")
      .argument("<framework>", "its id, or its name if no other framework has it")
      .action(teardown),
    [{ flags: "--yes", description: "do it without asking" }, ...operatorSettings],
  );
  return command;
}

async function list(flags: OperatorFlags): Promise<void> {
  const { frameworks } = await frameworksState(flags);
  if (flags.json === true) printJson(frameworks);
  else print(frameworks.length === 0 ? "No framework is subscribed." : frameworksTable(frameworks));
}

export function frameworksTable(frameworks: readonly FrameworkRow[]): readonly Line[] {
  const rows = frameworks.map((framework) => [
    framework.id,
    framework.name,
    (framework.roles ?? [framework.role ?? "*"]).join(","),
    framework.connected ? "connected" : "away",
    `${new Date(framework.registered_time * 1_000).toISOString().slice(0, 19)}Z`,
    String(tasksOf(framework).length),
  ]);
  return table(["ID", "NAME", "ROLES", "STATE", "SINCE", "TASKS"], rows);
}

async function teardown(which: string, flags: TeardownFlags): Promise<void> {
  const framework = frameworkCalled(which, await frameworksState(flags));
  if (flags.json !== true) print(whatEnds(framework));
  if (flags.yes !== true && !(await isAgreed("teardown"))) {
    print("Nothing was changed.");
    process.exitCode = EXIT.failed;
    return;
  }
  await end(framework, flags);
  if (flags.json === true) await list(flags);
  else print("It is gone, and its tasks are told to end.");
}

/** @throws Error that names the choice if it may mean several, or says that it means none */
export function frameworkCalled(
  which: string,
  { frameworks, completed_frameworks }: FrameworksState,
): FrameworkRow {
  const found = frameworks.filter(({ id }) => id === which);
  const named = found.length > 0 ? found : frameworks.filter(({ name }) => name === which);
  const [first, second] = named;
  if (first !== undefined && second === undefined) return first;
  if (first !== undefined) {
    const choice = named.map(
      ({ id, connected, ...rest }) =>
        `${id} (${connected ? "connected" : "away"}, ${tasksText(tasksOf(rest).length)})`,
    );
    throw new Error(
      `${named.length} frameworks are called "${which}": say which by its id: ${choice.join(", ")}`,
    );
  }
  const isOver = completed_frameworks.some(({ id, name }) => id === which || name === which);
  throw new Error(isOver ? `"${which}" has ended already` : `no framework is called "${which}"; see ${LOOK}`);
}

function whatEnds(framework: FrameworkRow): string {
  const { id, name, connected } = framework;
  const tasks = tasksOf(framework);
  const names = tasks.slice(0, TASKS_SHOWN_MAX).map((task) => task.id);
  const more = tasks.length - names.length;
  const listed = tasks.length === 0 ? "" : `: ${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
  const scheduler = connected
    ? "Its scheduler is connected and will be sent away."
    : "Its scheduler is away.";
  return `This ends framework "${name}" (${id}) and its ${tasksText(tasks.length)}${listed}. ${scheduler}`;
}

function tasksText(count: number): string {
  return count === 1 ? "1 task" : `${count} tasks`;
}

function tasksOf({ tasks, unreachable_tasks }: Pick<FrameworkRow, "tasks" | "unreachable_tasks">) {
  return [...tasks, ...unreachable_tasks];
}

/** Said again after a leader was lost it may find the framework gone, which is what was asked for. */
async function end({ id }: FrameworkRow, flags: OperatorFlags): Promise<void> {
  const call = { type: "TEARDOWN", teardown: { framework_id: { value: id } } };
  try {
    await operatorUpdate(call, clusterTarget(flags), { idempotent: true, checkWith: LOOK });
  } catch (error) {
    if (!(error instanceof RejectedError && /No framework found/.test(error.message))) throw error;
  }
}

async function frameworksState(flags: OperatorFlags): Promise<FrameworksState> {
  return (await queryLeader("/state", clusterTarget(flags))) as FrameworksState;
}
