// Checks that a plain process of any user can reach its sandbox.
import { realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { quote } from "../../agents/runtimes/process/shim-script.ts";
import { type Finding, finding } from "./finding.ts";

const SEARCHABLE_BY_ALL = 0o001;

export async function checkWorkDirectory(path: string | null): Promise<readonly Finding[]> {
  const closed = path === null ? [] : await closedDirectories(path).catch(() => []);
  if (closed.length === 0) return [];
  const message = `only some users can enter ${closed.join(" and ")}, so other users' plain processes cannot reach their sandboxes`;
  return [
    finding("disk", "warning", message, {
      fix: "Let all users pass through, or move the work directory. The agent's keys and secrets stay private.",
      commands: [`sudo chmod go+x ${closed.map(quote).join(" ")}`],
    }),
  ];
}

async function closedDirectories(path: string): Promise<readonly string[]> {
  // An agent that is not root runs all tasks as its own user.
  if ((await stat(path)).uid !== 0) return [];
  const closed: string[] = [];
  for (let dir = await realpath(path); dir !== "/"; dir = dirname(dir))
    if (((await stat(dir)).mode & SEARCHABLE_BY_ALL) === 0) closed.unshift(dir);
  return closed;
}
