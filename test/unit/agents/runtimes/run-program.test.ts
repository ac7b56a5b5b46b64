// The agent's runner of programs.
// Guards: nothing.
import { ChildProcess } from "node:child_process";
import { readFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { attempt, ProgramTimeout, run, streamOutput } from "../../../../src/agents/programs/run.ts";

const sh = (script: string) => ["sh", "-c", script];

test("a program gets its input, and a failure has its cause", async () => {
  expect(await run(["cat"], { input: "text" })).toBe("text");
  expect(await attempt(sh("echo a; echo b >&2; exit 3"))).toMatchObject({
    code: 3,
    stdout: "a\n",
    stderr: "b\n",
  });
  await expect(run(sh("echo why >&2; false"))).rejects.toThrow(/^why$/);
  await expect(run(sh("kill $$"))).rejects.toThrow("sh failed (SIGTERM)");
  await expect(run(["yes"], { outputBytesMax: 10 })).rejects.toThrow("more than 10 bytes");
  await expect(run(["no-such-program"])).rejects.toThrow("is not installed on the agent");
  await expect(text(streamOutput(["no-such-program"], {}))).rejects.toThrow("is not installed on the agent");
  await expect(text(streamOutput(sh("echo a; false"), {}))).rejects.toThrow("exit code 1");
});

test("a program that survives SIGKILL does not delay the timeout, and is not started a second time", async () => {
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  const abandoned = vi.spyOn(ChildProcess.prototype, "unref");
  onTestFinished(() => {
    for (const child of abandoned.mock.contexts) (child as ChildProcess).kill("SIGKILL");
    for (const spy of [kill, abandoned]) spy.mockRestore();
  });
  await expect(run(["sleep", "600"], { timeoutMs: 1 })).rejects.toThrow(ProgramTimeout);
  await expect(run(["sleep", "600"], { timeoutMs: 600_000 })).rejects.toThrow(ProgramTimeout);
  expect(abandoned).toHaveBeenCalledOnce();
});

test.for(["aborts", "stops"])("the program's children end too if the reader %s", async (how) => {
  const controller = new AbortController();
  const output = streamOutput(sh("sleep 600 & echo $!; wait"), { signal: controller.signal });
  const pid = Number(String((await output.next()).value));
  if (how === "stops") await output.return(undefined);
  else {
    controller.abort(new Error("canceled"));
    await expect(output.next()).rejects.toThrow("canceled");
  }
  const commandLine = () => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
  await expect.poll(commandLine, { timeout: 10_000 }).toBe("");
});
