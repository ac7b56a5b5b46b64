// Quarantines corrupt files by renaming them, so that an operator can inspect them. Tepui never reads them again.

import { maxOf } from "../../kernel/lists.ts";
import type { Disk } from "../../kernel/ports.ts";
import { salvage } from "./salvage.ts";

const SUFFIX = ".damaged";

/** Numbers the quarantined files and limits how many are retained. Used once per `openLog` call. */
export class Quarantine {
  readonly names: string[] = [];
  readonly #disk: Disk;
  readonly #directory: string;
  #number: number;

  private constructor(disk: Disk, directory: string, number: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#number = number;
  }

  static async open(disk: Disk, directory: string): Promise<Quarantine> {
    const numbers = (await disk.list(directory)).map(quarantineNumber);
    return new Quarantine(disk, directory, maxOf(numbers, 0));
  }

  /** Durable only after the directory is synced. */
  async move(path: string): Promise<void> {
    await this.#disk.rename(path, this.#name(path));
  }

  /** Quarantines a durable copy and leaves the original in place. */
  async copy(path: string): Promise<void> {
    const found = await salvage(this.#disk, path);
    const copy = await this.#disk.open(this.#name(path));
    await copy.write(0, found?.bytes ?? new Uint8Array(0));
    await copy.sync();
    await copy.close();
    await this.#disk.syncDirectory(this.#directory);
  }

  /** Syncs the directory and deletes all but the newest `retainCount` quarantined files. */
  async finish(retainCount: number): Promise<void> {
    await this.#disk.syncDirectory(this.#directory);
    const all = (await this.#disk.list(this.#directory)).filter((name) => quarantineNumber(name) > 0);
    all.sort((a, b) => quarantineNumber(b) - quarantineNumber(a));
    for (const name of all.slice(retainCount)) await this.#disk.remove(`${this.#directory}/${name}`);
  }

  #name(path: string): string {
    this.#number += 1;
    const name = `${path}.${this.#number}${SUFFIX}`;
    this.names.push(name);
    return name;
  }
}

/** Returns the number in `<name>.<number>.damaged`, or 0 for any other name. */
function quarantineNumber(name: string): number {
  const parts = /\.(\d{1,9})\.damaged$/.exec(name);
  return parts === null ? 0 : Number(parts[1]);
}
