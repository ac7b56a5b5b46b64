// Preloaded into an agent, to give it another CPU architecture and its own emulators. The real list is global to the machine.
import { promises } from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { TEST_ARCHITECTURE, TEST_EMULATORS = "" } = process.env;

Object.defineProperty(process, "arch", { value: TEST_ARCHITECTURE });
for (const name of ["readFile", "readdir"] as const) {
  const original = promises[name] as (...args: unknown[]) => unknown;
  const value = (path: unknown, ...rest: unknown[]) =>
    original(
      typeof path === "string" ? path.replace("/proc/sys/fs/binfmt_misc", TEST_EMULATORS) : path,
      ...rest,
    );
  Object.defineProperty(promises, name, { value });
}
syncBuiltinESMExports();
