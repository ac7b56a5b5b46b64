// Turns each example of the manual into a test. The examples share one cluster and run in the order of the pages.
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type Example, manualExamples, ROOT } from "./examples.ts";
import { type ClusterKind, RULES, type Rule } from "./rules.ts";

/** The response to every prompt for a password or a secret. */
export const PASSWORD = "kims-secret";
const EXAMPLE_TIMEOUT_SECONDS = 120;

export interface Reader {
  /** The machine with the reader's shell. It runs a follower. */
  readonly machine: Machine;
  readonly user: Environment;
  readonly admin: Environment;
  /** Called before each example. */
  prepare?(example: Example): Promise<void>;
}

export function testExamples(kind: ClusterKind, reader: () => Reader): void {
  const rulesOf = (command: string) =>
    RULES.filter((rule) => (rule.on ?? kind) === kind && rule.command.test(command));
  const rank = ({ commands }: Example) => commands.flatMap(rulesOf).find(({ last }) => last)?.last ?? 0;
  for (const example of manualExamples().toSorted((a, b) => rank(a) - rank(b))) {
    const commands = example.commands.filter((command) => rulesOf(command).every(({ skip }) => !skip));
    if (commands.length === 0) continue;
    test(`${example.page}:${example.line} ${commands[0]?.slice(0, 60)}`, async () => {
      const { machine, user, admin, prepare } = reader();
      await prepare?.(example);
      const steps = commands.map((command) => stepOf(command, rulesOf(command)));
      const script = [`. ${quoted(join(import.meta.dirname, "prelude.sh"))}`, ...steps].join("\n");
      const env = {
        ...(commands.flatMap(rulesOf).some((rule) => rule.admin) ? admin : user),
        EDITOR: "true",
      };
      // Into a file, because processes that stay in the background would keep a pipe open.
      const { code, stdout } = await machine.shell(
        `timeout --foreground ${EXAMPLE_TIMEOUT_SECONDS} bash -c ${quoted(script)} > transcript 2>&1; ` +
          "code=$?; tail -n 30 transcript; exit $code",
        { env },
      );
      expect(code, stdout).toBe(0);
    });
  }
}

/** Installs the files and programs that the manual assumes on the reader's machine and the agents. */
export async function installPrograms(reader: Machine, agents: readonly Machine[]): Promise<void> {
  await reader.run(`mount -t tmpfs tmpfs /usr/share/doc; mkdir /usr/share/doc/tepui
    cp -r ${join(ROOT, "monitoring")} /usr/share/doc/tepui`);
  for (const agent of agents)
    await agent.write("/usr/local/bin/cut-video", '#!/bin/sh\necho "cut $1"\n', 0o755);
}

function stepOf(command: string, rules: readonly Rule[]): string {
  let line = command;
  for (const { fill } of rules) if (fill !== undefined) line = line.replace(fill[0], () => fill[1]);
  for (const { prints, until } of rules) {
    if (prints !== undefined) line = `prints ${quoted(prints)} ${quoted(line)}`;
    if (until !== undefined) line = `until_prints ${quoted(until)} ${quoted(line)}`;
  }
  const setup = rules.flatMap((rule) => rule.setup ?? []);
  // `set -e` alone would overlook a failure on the left of `&&`.
  const checked = `{ ${line}\n} <<< ${PASSWORD}\n[ $? = 0 ]`;
  return [...setup, `echo ${quoted(`$ ${command}`)}`, checked].join("\n");
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
