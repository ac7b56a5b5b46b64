import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "../../../../files/replace.ts";
import type { ContainerId } from "../../../../kernel/ids.ts";
import { orElse } from "../../../expected-errors.ts";
import type { FileSettings, LayerOwner } from "../../../files/container-files.ts";
import type { ReadyImage } from "../images/image-store.ts";

export interface LayerRecord {
  readonly id: string;
  readonly owner: LayerOwner;
  readonly createdAt: number;
  /** The image as the tasks name it. */
  readonly reference: string;
  /** Later launches do not look the image up again, because it may have been removed or its tag moved. */
  readonly image: ReadyImage;
  readonly snapshotter: string;
  /** The container that used the layer last. Its lifecycle record tells whether it still does. */
  readonly containerId: ContainerId;
  /** Absent until a launch has prepared the container. */
  readonly view?: LayerView;
}

/** How the last container saw its file system. */
export interface LayerView {
  readonly settings: FileSettings;
  readonly hasReadOnlyRoot: boolean;
  readonly mounts: readonly LayerMount[];
  /** Mount points that the agent added, which do not count as changes. */
  readonly systemPaths: readonly string[];
}

export interface LayerMount {
  readonly target: string;
  /** Absolute on the host, and without symlinks. */
  readonly source: string;
  readonly isReadOnly: boolean;
  /** For a volume: distinguishes its directory from that of a later volume with the same path. */
  readonly identity?: string;
}

const SUFFIX = ".json";

export class LayerRecords {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async ids(): Promise<readonly string[]> {
    const names = await readdir(this.#directory).catch(orElse([], "ENOENT"));
    return names.filter((name) => name.endsWith(SUFFIX)).map((name) => name.slice(0, -SUFFIX.length));
  }

  async read(id: string): Promise<LayerRecord | undefined> {
    // After a power loss, a record that was not durable may be empty or contain zeros.
    const text = (await readFile(this.#path(id), "utf8").catch(orElse(undefined, "ENOENT")))?.replaceAll(
      "\0",
      "",
    );
    return text ? (JSON.parse(text) as LayerRecord) : undefined;
  }

  async write(record: LayerRecord, isDurable: boolean): Promise<void> {
    const path = this.#path(record.id);
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await replaceFile(path, JSON.stringify(record), { mode: 0o600, isDurable });
  }

  async remove(id: string): Promise<void> {
    await rm(this.#path(id), { force: true });
  }

  #path(id: string): string {
    return join(this.#directory, `${id}${SUFFIX}`);
  }
}
