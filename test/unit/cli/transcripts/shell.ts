// Runs the commands of a transcript:
//
//   kim$ job ls                       the CLI, as that user; without a name, as the admin
//   $ apply - <<< {id: web}           with standard input; an object is converted from YAML to JSON
//   $ PUT /v2/apps/web <<< {cpus: 1}  an HTTP request
//   $ ps | grep web.*                 only the matching parts of the output; `| sort` sorts it and `| quiet` drops it
//   $ member kim lab viewer           creates a user
//   $ sleep 30                        in virtual seconds
//   $ kill agents 1                   also `start`, and `masters` or `services`
//
// In the output, `!` marks standard error. A failure always shows its exit code. A command that keeps waiting gets Ctrl-C.
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "yaml";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { Cluster } from "../../../common/cluster/cluster.ts";
import type { User } from "../../../common/cluster/user.ts";
import { Placeholders } from "./placeholders.ts";

/** The cluster settles after each command, so that the next one's output does not depend on a race. */
const SETTLE_MS = 2_000;
const INTERRUPT_MS = 20_000;
/** The intermediate states that a command sees depend on when it polls. */
const PROGRESS = /^(\[[█·]+\].*|==> .*|tepui: \S+: (\d+ )?(waiting|starting|running)(,.*)?)$/gm;

export class Shell {
  readonly #cluster: Cluster;
  readonly #users: Map<string, User>;
  readonly #placeholders: Placeholders;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#users = new Map([["", cluster.admin]]);
    this.#placeholders = new Placeholders(cluster.directory);
  }

  async run(userName: string, line: string): Promise<readonly string[]> {
    const [head = "", ...filters] = line.split(" | ");
    const [command = "", input] = this.#placeholders.expand(head).split(" <<< ");
    const user = assertDefined(this.#users.get(userName), `the user ${userName}`);
    if (await this.#runBuiltIn(command.split(" "))) return [];
    const { text, status } = await (/^[A-Z]+ \//.test(command) ? request : runCli)(user, command, input);
    await sleep(SETTLE_MS);
    const lines = this.#placeholders
      .mask(text)
      .split("\n")
      .map((each) => each.trimEnd());
    return [...filters.reduce(applyFilter, lines), status].filter((each) => each !== "");
  }

  async #runBuiltIn([name, first = "", second = "", third]: readonly string[]): Promise<boolean> {
    const cluster = this.#cluster;
    const daemon = () =>
      assertDefined(cluster[first as "agents" | "masters" | "services"][Number(second) - 1], first);
    if (name === "sleep") await sleep(1_000 * Number(first));
    else if (name === "kill") await daemon().stop("SIGKILL");
    else if (name === "start") daemon().start();
    else if (name === "member")
      this.#users.set(first, await cluster.member(first, second, third as "admin" | "viewer" | undefined));
    else return false;
    return true;
  }
}

async function runCli(user: User, command: string, input: string | undefined) {
  const running = user.start(command, input?.startsWith("{") ? parse(input) : input);
  const timer = setTimeout(running.interrupt, INTERRUPT_MS);
  const { code, stdout, stderr } = await running.ended;
  clearTimeout(timer);
  const output = /^[[{]\n/.test(stdout) ? JSON.stringify(JSON.parse(stdout)) : stdout;
  return {
    text: `${output}\n${stderr.replace(PROGRESS, "").replace(/^(?=.)/gm, "! ")}`,
    status: code === 0 ? "" : `[exit ${code ?? "by Ctrl-C"}]`,
  };
}

async function request(user: User, command: string, input: string | undefined) {
  const [method = "", path = ""] = command.split(" ");
  const { status, text } = await user.request(method, path, input === undefined ? undefined : parse(input));
  return { text, status: `[${status}]` };
}

function applyFilter(lines: string[], filter: string): string[] {
  if (filter === "quiet") return [];
  if (filter === "sort") return lines.toSorted();
  const pattern = new RegExp(assertDefined(/^grep (.+)/.exec(filter)?.[1], `the filter ${filter}`), "g");
  return lines.flatMap((line) => line.match(pattern) ?? []);
}
