// A simulated Ceph with one pool, and the machines' clients of it. It accepts any monitors, user, key and name of the pool.

import {
  type BlockImage,
  type BlockStorage,
  CephTimeoutError,
  DamageError,
} from "../../agents/volumes/rbd/block-storage.ts";
import type { Random } from "../../kernel/ports.ts";
import { between } from "../../kernel/random.ts";
import type { PoolSpace } from "../../kernel/volumes/rbd.ts";
import type { EventLoop, Incarnation } from "./event-loop.ts";

const STEP_US = { low: 5_000, high: 200_000 } as const;
const TIMEOUT_US = 10_000_000;
/** A full pool blocks these. */
const WRITES: readonly CephStep["name"][] = [
  "create",
  "grow",
  "remove",
  "setMetadata",
  "format",
  "mount",
  "probe",
];

interface SimImage {
  sizeMb: number;
  readonly metadata: Record<string, string>;
  contents: "nothing" | "half a file system" | "file system";
  errors?: "repairable" | "severe";
}

/** It outlives the agent process, but not a power loss. */
export interface SimCephClient {
  readonly machine: string;
  readonly image: string;
  readonly address: string;
  isMounted: boolean;
  /** Its writes hang until it is unmounted, although its machine reaches Ceph. */
  isStalled?: boolean;
}

export interface CephStep {
  readonly name: keyof BlockStorage | "endFormat";
  readonly machine: string;
  readonly life: Incarnation;
  /** An image's name, a client's address, or empty. */
  readonly subject: string;
}

export class SimCeph {
  fsid = "00000000-0000-4000-8000-000000000000";
  space: PoolSpace = "available";
  readonly images = new Map<string, SimImage>();
  readonly clients = new Set<SimCephClient>();
  readonly blocklist = new Set<string>();
  /** The machines whose steps time out. */
  readonly cutOff = new Set<string>();
  /** A simulation replaces it to observe the steps, and to delay or fail them. */
  intercept = async <Value>(_step: CephStep, apply: () => Value): Promise<Value> => apply();
  readonly #loop: EventLoop;
  readonly #random: Random;

  constructor(loop: EventLoop, random: Random) {
    this.#loop = loop;
    this.#random = random;
  }

  clientOf(machine: string, image: string): SimCephClient | undefined {
    return [...this.clients].find((each) => each.machine === machine && each.image === image);
  }

  /** Whether a process that writes to the image waits in the kernel, where no signal ends it. */
  blocks(machine: string, image: string): boolean {
    const client = this.clientOf(machine, image);
    return (
      client?.isMounted === true &&
      (client.isStalled === true || this.cutOff.has(machine) || this.space === "full")
    );
  }

  losePower(machine: string): void {
    for (const client of this.clients) if (client.machine === machine) this.clients.delete(client);
  }

  /** Returns the port for a newly started agent process. */
  storageOf(machine: string, life: Incarnation): BlockStorage {
    const step = <Value>(name: CephStep["name"], subject: string, apply: () => Value, isLocal = false) =>
      this.#run({ name, machine, life, subject }, apply, isLocal);
    const write = ({ name }: BlockImage, contents: SimImage["contents"]) => {
      this.#image(this.#writer(machine, name).image).contents = contents;
    };
    return {
      clusterId: () => step("clusterId", "", () => this.fsid),
      space: () => step("space", "", () => this.space),
      sample: (_, { name }) => step("sample", name, () => void this.#image(name)),
      list: () => step("list", "", () => [...this.images.keys()]),
      describe: (_, { name }) => step("describe", name, () => structuredClone(this.images.get(name) ?? null)),
      isEmpty: (_, { name }) => step("isEmpty", name, () => this.#image(name).contents === "nothing"),
      create: (_, { name }, sizeMb) => step("create", name, () => this.#create(name, sizeMb)),
      grow: (_, { name }, sizeMb) => step("grow", name, () => this.#grow(name, sizeMb)),
      remove: (_, { name }) => step("remove", name, () => this.#remove(name)),
      setMetadata: (_, { name }, key, value) => step("setMetadata", name, () => this.#set(name, key, value)),
      fence: (_, address) => step("fence", address, () => void this.blocklist.add(address)),
      isFenced: (_, address) => step("isFenced", address, () => this.blocklist.has(address)),
      inspect: ({ name }) =>
        step("inspect", name, () => structuredClone(this.clientOf(machine, name) ?? null), true),
      attach: (_, { name }) => step("attach", name, () => this.#attach(machine, name)),
      format: async (image) => {
        await step("format", image.name, () => write(image, "half a file system"));
        await step("endFormat", image.name, () => write(image, "file system"));
      },
      mount: ({ name }) => step("mount", name, () => this.#mount(machine, name)),
      probe: ({ name }) => step("probe", name, () => this.#probe(machine, name)),
      growFileSystem: ({ name }) => step("growFileSystem", name, () => void this.#writer(machine, name)),
      usage: async ({ name }) => ({ usedMb: 0, capacityMb: this.images.get(name)?.sizeMb ?? 0 }),
      unmount: ({ name }, _, isForced) => step("unmount", name, () => this.#unmount(machine, name), isForced),
      detach: ({ name }, isForced) => step("detach", name, () => this.#detach(machine, name), isForced),
    };
  }

  async #run<Value>(step: CephStep, apply: () => Value, isLocal: boolean): Promise<Value> {
    const wait = (us: number) =>
      new Promise<void>((resolve) => void this.#loop.schedule(us, step.life, resolve));
    await wait(between(this.#random, STEP_US.low, STEP_US.high));
    const { name, machine, subject } = step;
    const hangs =
      this.cutOff.has(machine) ||
      (this.space === "full" && WRITES.includes(name)) ||
      ((name === "probe" || name === "unmount") && this.blocks(machine, subject));
    if (isLocal || !hangs) return await this.intercept(step, apply);
    await wait(TIMEOUT_US);
    throw new CephTimeoutError("Ceph did not respond");
  }

  #image(name: string): SimImage {
    const image = this.images.get(name);
    if (image === undefined) throw new Error(`the image ${name} does not exist`);
    return image;
  }

  #writer(machine: string, image: string): SimCephClient {
    const client = this.clientOf(machine, image);
    if (client === undefined || this.blocklist.has(client.address)) throw new Error("input/output error");
    return client;
  }

  #create(name: string, sizeMb: number): void {
    if (!this.images.has(name)) this.images.set(name, { sizeMb, metadata: {}, contents: "nothing" });
  }

  #grow(name: string, sizeMb: number): void {
    const image = this.#image(name);
    image.sizeMb = Math.max(image.sizeMb, sizeMb);
  }

  #remove(name: string): void {
    if ([...this.clients].some(({ image, address }) => image === name && !this.blocklist.has(address)))
      throw new Error(`the image ${name} has watchers`);
    this.images.delete(name);
  }

  #set(name: string, key: string, value: string | null): void {
    const { metadata } = this.#image(name);
    if (value === null) delete metadata[key];
    else metadata[key] = value;
  }

  #attach(machine: string, image: string): string {
    this.#image(image);
    if (this.clientOf(machine, image) !== undefined)
      throw new Error(`the image ${image} is already attached`);
    const address = `192.0.2.1:0/${this.#random.uint32()}`;
    this.clients.add({ machine, image, address, isMounted: false });
    return address;
  }

  #mount(machine: string, image: string): void {
    if (this.#image(image).contents !== "file system")
      throw new Error(`the image ${image} has no file system`);
    if (this.#image(image).errors === "severe")
      throw new DamageError("its file system needs a manual repair");
    this.#writer(machine, image).isMounted = true;
    delete this.#image(image).errors;
  }

  #probe(machine: string, image: string): "healthy" | "damaged" {
    this.#writer(machine, image);
    return this.#image(image).errors === undefined ? "healthy" : "damaged";
  }

  #unmount(machine: string, image: string): void {
    const client = this.clientOf(machine, image);
    if (client !== undefined) client.isMounted = false;
  }

  #detach(machine: string, image: string): void {
    const client = this.clientOf(machine, image);
    if (client?.isMounted) throw new Error(`the image ${image} is mounted`);
    if (client !== undefined) this.clients.delete(client);
  }
}
