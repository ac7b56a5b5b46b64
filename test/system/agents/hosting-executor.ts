// An executor for hosted-runtime.test.ts. Its tasks have no process, and messages make it take and release memory.
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { Executor } from "../../../src/frameworks/sdk/index.ts";

const HOLD_MEMORY = "globalThis.held = Buffer.alloc(200e6, 1); console.log(); setInterval(() => {}, 1e6)";

const executor = new Executor();
const version = execFileSync(process.env.TEPUI_COMMAND ?? "", ["--version"], { encoding: "utf8" }).trim();
let holder: ChildProcess | undefined;

executor
  .on("launch", ({ task_id }) => {
    const message = JSON.stringify({ ...process.env, version, pid: process.pid });
    return executor.update(task_id.value, "TASK_RUNNING", { message });
  })
  .on("kill", ({ taskId, graceMs }) =>
    executor.update(taskId, "TASK_KILLED", { message: `grace ${graceMs}` }),
  )
  .on("disconnected", async () => {
    const taskId = process.env.FINISH_WHEN_DISCONNECTED;
    if (taskId !== undefined) await executor.update(taskId, "TASK_FINISHED");
  })
  .on("message", async (data) => {
    if (Buffer.from(data).toString() === "release") holder?.kill();
    else {
      const child = spawn(process.execPath, ["-e", HOLD_MEMORY]);
      holder = child;
      await once(child.stdout, "data");
      await executor.message("holding");
    }
  })
  .on("shutdown", () => process.exit(0))
  .start();
