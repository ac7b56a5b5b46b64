// Runs the mesos-framework application in a child process and records its events.
import { type ChildProcess, fork } from "node:child_process";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../../support/cluster.ts";
import { releasedNode } from "../../support/old-version.ts";

export interface AppEvent {
  readonly event: string;
  readonly taskId?: string;
  readonly agentId?: string;
  readonly executorId?: string;
  readonly state?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly frameworkId?: string;
  readonly port?: number;
  readonly data?: string;
  readonly launched?: readonly { readonly taskId: string; readonly state?: string }[];
}

export interface App {
  readonly events: AppEvent[];
  send(command: Readonly<Record<string, unknown>>): void;
  /** Waits for the first matching event at or after index `from`. */
  waitFor(description: string, matches: (events: AppEvent) => boolean, from?: number): Promise<AppEvent>;
  stop(): Promise<void>;
}

export async function startApp(options: Readonly<Record<string, unknown>>): Promise<App> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-app-"));
  await mkdir(join(dir, "logs"));
  const child = fork(join(import.meta.dirname, "scheduler-app.mjs"), [JSON.stringify(options)], {
    cwd: dir,
    // The package expects one `data` event for each HTTP chunk, and the HTTP client of Node 26 merges them.
    execPath: await releasedNode(),
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    execArgv: ["--no-deprecation"],
  });
  const events: AppEvent[] = [];
  child.on("message", (message) => void events.push(message as AppEvent));
  return {
    events,
    send: (command) => void child.send(command),
    waitFor: (description, matches, from = 0) =>
      eventually(description, () => events.slice(from).find(matches)),
    async stop() {
      await killAndWait(child);
      await rm(dir, { recursive: true, force: true });
    },
  };
}

function killAndWait(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    child.once("exit", () => resolve());
    child.kill("SIGKILL");
  });
}
