// A witness is a container of a workload that serves one directory over HTTP. The test finds witnesses in the machines'
// process lists and enters them with nsenter, so that looking at them makes Tepui start nothing.
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Machine } from "../../machines/machine.ts";

export interface Witness {
  /** `NAMESPACE/WORKLOAD` */
  readonly name: string;
  readonly machine: Machine;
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

/** A shell's child has its parent's arguments until it executes its program. */
const LIST = `pids=$(pgrep -f '^sh -c : witness ' || true)
for pid in $pids; do
  read -r -a stat < /proc/$pid/stat || continue
  [[ " $(echo $pids) " != *" \${stat[3]} "* ]] || continue
  read -r -a address < <(nsenter -t $pid -n ip -4 -brief address show scope global)
  echo $(tr '\\0' ' ' < /proc/$pid/cmdline | cut -d ' ' -f 5) $pid \${stat[21]} \${address[2]%/*}
done`;

export async function findWitnesses(machines: readonly Machine[]): Promise<readonly Witness[]> {
  const lists = machines.map(async (machine) =>
    (await machine.run(LIST))
      .split("\n")
      .filter(Boolean)
      .map((line) => parse(machine, line)),
  );
  return (await Promise.all(lists)).flat();
}

function parse(machine: Machine, line: string): Witness {
  const [name = "", pid, startTime, address = ""] = line.split(" ");
  return {
    name,
    machine,
    address,
    id: `${name} on ${machine.hostname}, process ${pid} since ${startTime}`,
    run: (script) =>
      machine.run(`nsenter -t ${pid} --net --mount /bin/sh -ec "$SCRIPT"`, { env: { SCRIPT: script } }),
    environment: async () => (await machine.run(`cat /proc/${pid}/environ`)).split("\0"),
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
