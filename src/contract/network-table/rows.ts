// Converts between the table's rows and its entries. A row of a virtual address lists all its backends, but each
// backend is an entry of its own, so that it can change alone.
//
//   peer SUBNET                                   { address, publicKey? }
//   member ADDRESS                                Member
//   fence ID                                      FencedTargets
//   vip NAME                                      { address, namespace? }
//   backend ADDRESS NAME                          true
//   backend PROTOCOL,PORT,ADDRESS,PORT NAME       true
//   stable NAME                                   addresses of backends
import { setOrDelete } from "../../kernel/lists.ts";
import type {
  FencedTargets,
  Member,
  NetworkChange,
  VirtualAddress,
  VirtualPort,
} from "../cluster-network.ts";
import { BACKENDS_PER_ADDRESS_MAX } from "../limits.ts";
import type { Entry } from "./frames.ts";

export function backendKey(name: string, target: string): string {
  return `backend ${target} ${name}`;
}

export function portBackendKeys(name: string, { protocol, port, backends }: VirtualPort): readonly string[] {
  return backends.map((each) => backendKey(name, [protocol, port, each.address, each.port].join()));
}

/** `pool` identifies the port of the virtual address that a backend serves. It is empty if it serves all ports. */
export function parseTarget(target: string): { readonly pool: string; readonly address: string } {
  const [protocol, port, address] = target.split(",");
  return address === undefined ? { pool: "", address: target } : { pool: `${protocol},${port}`, address };
}

/** The removal of a virtual address does not include its backends. */
export function entriesOf(row: NetworkChange): readonly Entry[] {
  if (row.kind === "member") return [[`member ${row.address}`, row.value]];
  if (row.kind === "fence") return [[`fence ${row.id}`, row.value]];
  if (row.kind === "peer") {
    const { kind: _, subnet, ...peer } = row;
    return [[`peer ${subnet}`, peer.address === null ? null : peer]];
  }
  if (row.value === null) return [[`vip ${row.name}`, null]];
  const { backends, ports, stable, ...head } = row.value;
  const keys = [
    ...backends.map((address) => backendKey(row.name, address)),
    ...ports.flatMap((port) => portBackendKeys(row.name, port)),
  ];
  const restriction: readonly Entry[] = stable === undefined ? [] : [[`stable ${row.name}`, stable]];
  return [[`vip ${row.name}`, head], ...keys.map((key): Entry => [key, true]), ...restriction];
}

type Head = Omit<VirtualAddress, "backends" | "ports" | "stable">;
type FenceRow = Extract<NetworkChange, { readonly kind: "fence" }>;

/** Must be given every change of a table's entries. It ignores the kinds of keys that a later release adds. */
export class RowAssembler {
  readonly #heads = new Map<string, Head>();
  readonly #stable = new Map<string, readonly string[]>();
  /** Sorted, by the name of the virtual address. */
  readonly #targets = new Map<string, readonly string[]>();

  /** Yields the rows that the entries change. A member precedes the addresses that lead to it. */
  *apply(entries: Iterable<Entry>): Generator<NetworkChange> {
    const addresses = new Map<string, Map<string, boolean>>();
    const fences: FenceRow[] = [];
    for (const [key, value] of entries) {
      const [kind, id] = splitWord(key);
      if (kind === "peer") yield { kind, subnet: id, address: null, ...(value as object | null) };
      else if (kind === "member") yield { kind, address: id, value: value as Member | null };
      else if (kind === "fence") fences.push({ kind, id, value: value as FencedTargets | null });
      else if (kind === "vip") {
        setOrDelete(this.#heads, id, value as Head | null);
        changesOf(addresses, id);
      } else if (kind === "stable") {
        setOrDelete(this.#stable, id, value as readonly string[] | null);
        changesOf(addresses, id);
      } else if (kind === "backend") {
        const [target, name] = splitWord(id);
        changesOf(addresses, name).set(target, value !== null);
      }
    }
    for (const [name, changes] of addresses)
      yield { kind: "virtual-address", name, value: this.#virtualAddress(name, changes) };
    yield* fences;
  }

  #virtualAddress(name: string, changes: ReadonlyMap<string, boolean>): VirtualAddress | null {
    const targets = (this.#targets.get(name) ?? []).filter((each) => !changes.has(each));
    for (const [target, isPresent] of changes) if (isPresent) targets.push(target);
    if (targets.length === 0) this.#targets.delete(name);
    else this.#targets.set(name, targets.sort());
    const head = this.#heads.get(name);
    if (head === undefined) return null;
    const select = (hasPort: boolean) =>
      targets.filter((each) => each.includes(",") === hasPort).slice(0, BACKENDS_PER_ADDRESS_MAX);
    const stable = this.#stable.get(name);
    return { ...head, backends: select(false), ports: portsOf(select(true)), ...(stable && { stable }) };
  }
}

function changesOf(addresses: Map<string, Map<string, boolean>>, name: string): Map<string, boolean> {
  return addresses.getOrInsertComputed(name, () => new Map<string, boolean>());
}

export function splitWord(text: string): readonly [string, string] {
  const at = text.indexOf(" ");
  return [text.slice(0, at), text.slice(at + 1)];
}

function portsOf(sortedTargets: readonly string[]): readonly VirtualPort[] {
  const ports: (VirtualPort & { backends: VirtualPort["backends"][number][] })[] = [];
  for (const target of sortedTargets) {
    const [protocol, port, address = "", targetPort] = target.split(",");
    const last = ports.at(-1);
    const backend = { address, port: Number(targetPort) };
    if (last?.port === Number(port) && last.protocol === protocol) last.backends.push(backend);
    else
      ports.push({ protocol: protocol === "udp" ? "udp" : "tcp", port: Number(port), backends: [backend] });
  }
  return ports;
}
