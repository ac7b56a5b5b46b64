// Finds the CPU architectures whose programs the kernel passes to an emulator, such as QEMU or Rosetta.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

const HANDLERS = "/proc/sys/fs/binfmt_misc";

/** By the field `e_machine` of an ELF header, in the architecture's own byte order. */
const ELF_MACHINES: Readonly<Record<string, string>> = {
  "3e00": "amd64",
  b700: "arm64",
  "2800": "arm",
  "0300": "386",
  "1500": "ppc64le",
  "0016": "s390x",
  f300: "riscv64",
  "0201": "loong64",
};

/** The name of a handler is arbitrary, so this reads the header that it matches. */
export async function emulatedArchitectures(): Promise<readonly string[]> {
  const read = (name: string) => readFile(join(HANDLERS, name), "utf8").catch(() => "");
  if (!(await read("status")).startsWith("enabled")) return [];
  const handlers = await Promise.all((await readdir(HANDLERS).catch(() => [])).map(read));
  const machines = handlers.map((text) => /^enabled\n.*\nmagic 7f454c46\w{28}(\w{4})/s.exec(text)?.[1] ?? "");
  return [...new Set(machines.flatMap((machine) => ELF_MACHINES[machine] ?? []))].sort();
}
