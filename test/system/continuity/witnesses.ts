// A witness is a container of a workload that serves one directory over HTTP. The test finds witnesses in the machines'
// process lists and enters them with nsenter, so that looking at them makes Tepui start nothing.
import { readdir } from "node:fs/promises";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Machine } from "../../machines/machine.ts";

export interface Witness {
  /** `NAMESPACE/WORKLOAD` */
  readonly name: string;
  readonly machine: Machine;
  readonly pid: string;
  readonly address: string;
  /** Changes when the container restarts. */
  readonly id: string;
  /** Runs a script with the container's files, name servers and network. */
  run(script: string): Promise<string>;
  environment(): Promise<readonly string[]>;
}

/** The arguments of a busybox container that serves its name at `/`, and its directory /data at `/data`. */
export function witnessCommand(name: string): readonly string[] {
  const files = `mkdir -p /www; echo ${name} > /www/index.html; ln -sfn /data /www/data`;
  return ["sh", "-c", `: witness ${name} ; ${files}; echo started; trap exit TERM; httpd -f -h /www & wait`];
}

export async function findWitnesses(machines: readonly Machine[]): Promise<readonly Witness[]> {
  const lists = machines.map(async (machine) => {
    const pids = (await readdir(machine.path("/proc"))).filter((name) => /^\d+$/.test(name));
    // A process can exit at any time.
    return await Promise.all(pids.map((pid) => inspect(machine, pid).catch(() => undefined)));
  });
  return (await Promise.all(lists)).flat().filter((each) => each !== undefined);
}

async function inspect(machine: Machine, pid: string): Promise<Witness | undefined> {
  const read = (file: string) => machine.read(`/proc/${pid}/${file}`);
  const name = /^sh\0-c\0: witness (\S+)/.exec(await read("cmdline"))?.[1];
  // Only the container's first process counts: a child has the same arguments until it executes its program.
  if (name === undefined || !/^NSpid:.*\t1$/m.test(await read("status"))) return undefined;
  const startTime = (await read("stat")).split(" ")[21];
  const address = assertDefined(
    /(10\.[\d.]+)\n *\/32 host LOCAL/.exec(await read("net/fib_trie"))?.[1],
    "an address",
  );
  return {
    name,
    machine,
    pid,
    address,
    id: `${name} on ${machine.hostname}, process ${pid} since ${startTime}`,
    run: (script) =>
      machine.run(`nsenter -t ${pid} --net --mount /bin/sh -ec "$SCRIPT"`, { env: { SCRIPT: script } }),
    environment: async () => (await read("environ")).split("\0"),
  };
}

export function named(witnesses: readonly Witness[], name: string): readonly Witness[] {
  return witnesses.filter((each) => each.name === name);
}

export function only(witnesses: readonly Witness[], name: string): Witness {
  return assertDefined(named(witnesses, name)[0], `an instance of ${name}`);
}

/** Requests the URLs from inside the witness, and returns the lines of the responses. */
export async function visit(from: Witness, urls: readonly string[]): Promise<readonly string[]> {
  const script = urls.map((url) => `timeout 5 wget -qO- http://${url}`).join("\n");
  return (await from.run(script)).trim().split("\n");
}
