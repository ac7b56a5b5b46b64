// Calls the functions of a child process that runs in another network namespace.
import { spawn } from "node:child_process";
import { errorStack } from "../../src/kernel/errors.ts";

type Functions = Record<string, (...args: never[]) => unknown>;

export interface Remote<Served extends Functions> {
  call<Name extends keyof Served>(
    name: Name,
    ...args: Parameters<Served[Name]>
  ): Promise<Awaited<ReturnType<Served[Name]>>>;
  pid(): number | undefined;
  stop(): void;
}

/** A call to a process that has exited is rejected. */
export function startRemote<Served extends Functions>(
  [program = "", ...args]: readonly string[],
  env: Readonly<Record<string, string>>,
): Remote<Served> {
  const child = spawn(program, args, { env, stdio: ["ignore", "inherit", "inherit", "ipc"] });
  const pending = new Map<number, { resolve(result: never): void; reject(error: Error): void }>();
  let nextId = 0;
  child.on("message", ({ id, result, error }: { id: number; result: never; error?: string }) => {
    if (error === undefined) pending.get(id)?.resolve(result);
    else pending.get(id)?.reject(new Error(error));
    pending.delete(id);
  });
  child.on("exit", (code, signal) => {
    for (const { reject } of pending.values())
      reject(new Error(`a process of the benchmark exited with ${signal ?? code}`));
  });
  return {
    call: (name, ...values) =>
      new Promise<never>((resolve, reject) => {
        pending.set(nextId, { resolve, reject });
        child.send({ id: nextId++, name, values }, (error) => error && reject(error));
      }),
    pid: () => child.pid,
    stop: () => void child.kill("SIGKILL"),
  };
}

/** The child's side. The process exits with its parent. */
export function serve(functions: Functions): void {
  process.on("disconnect", () => process.exit());
  process.on("message", async ({ id, name, values }: { id: number; name: string; values: never[] }) => {
    try {
      process.send?.({ id, result: await functions[name]?.(...values) });
    } catch (error) {
      process.send?.({ id, error: errorStack(error) });
    }
  });
}
