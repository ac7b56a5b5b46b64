// Reads Container Device Interface (CDI) specs, which describe the container edits needed for a vendor's device such as
// `nvidia.com/gpu=0`. The files are reread for each container, because vendor tools can update them at any time.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

/** The specification's containerEdits. Other fields are ignored. */
export interface ContainerEdits {
  readonly env?: readonly string[];
  readonly deviceNodes?: readonly DeviceNode[];
  readonly mounts?: readonly CdiMount[];
  readonly hooks?: readonly CdiHook[];
  readonly additionalGids?: readonly number[];
}

export interface DeviceNode {
  readonly path: string;
  readonly hostPath?: string;
  readonly permissions?: string;
  readonly fileMode?: number;
  readonly uid?: number;
  readonly gid?: number;
}

export interface CdiMount {
  readonly hostPath: string;
  readonly containerPath: string;
  readonly type?: string;
  readonly options?: readonly string[];
}

export interface CdiHook {
  readonly hookName: string;
  readonly path: string;
  readonly args?: readonly string[];
  readonly env?: readonly string[];
  readonly timeout?: number;
}

interface SpecFile {
  readonly kind: string;
  readonly devices: readonly { readonly name: string; readonly containerEdits?: ContainerEdits }[];
  readonly containerEdits?: ContainerEdits;
}

export interface CdiDevice {
  /** Fully qualified. */
  readonly name: string;
  readonly file: string;
  /** The edits that apply to every device in the spec file. */
  readonly shared: ContainerEdits;
  readonly own: ContainerEdits;
}

export interface CdiRegistry {
  /** The devices of each valid file. Later files take precedence. */
  readonly specs: readonly (readonly CdiDevice[])[];
  /** By fully qualified name. */
  readonly devices: ReadonlyMap<string, CdiDevice>;
  /** One message per invalid file. */
  readonly errors: readonly string[];
}

interface CdiFile {
  readonly path: string;
  readonly content: string | Error;
}

export async function readCdi(dirs: readonly string[]): Promise<CdiRegistry> {
  return await parseCdi(await readCdiFiles(dirs));
}

export async function readCdiFiles(dirs: readonly string[]): Promise<readonly CdiFile[]> {
  const files: CdiFile[] = [];
  for (const dir of dirs) {
    const names = (await readdir(dir).catch(() => [])).filter((name) => /\.(json|ya?ml)$/.test(name));
    for (const path of names.sort().map((name) => join(dir, name)))
      files.push({ path, content: await readFile(path, "utf8").catch((error: Error) => error) });
  }
  return files;
}

export async function parseCdi(files: readonly CdiFile[]): Promise<CdiRegistry> {
  const specs: (readonly CdiDevice[])[] = [];
  const errors: string[] = [];
  for (const { path, content } of files) {
    // Most agents have no specs, and never load the parser.
    const { default: yaml } = await import("yaml");
    try {
      if (typeof content !== "string") throw content;
      specs.push(devicesOf(yaml.parse(content), path));
    } catch (error) {
      errors.push(`${path}: ${(error as Error).message.split("\n")[0]}`);
    }
  }
  return { specs, devices: new Map(specs.flat().map((device) => [device.name, device])), errors };
}

function devicesOf(document: Partial<SpecFile> | null, file: string): readonly CdiDevice[] {
  const { kind, devices, containerEdits } = document ?? {};
  if (typeof kind !== "string" || !Array.isArray(devices)) throw new Error('"kind" or "devices" is missing');
  const shared = validateEdits(containerEdits);
  return devices.map((device) => ({
    name: `${kind}=${device.name}`,
    file,
    shared,
    own: validateEdits(device.containerEdits),
  }));
}

function validateEdits(given: ContainerEdits | undefined): ContainerEdits {
  // In YAML, a key without entries is null.
  const edits = Object.fromEntries(Object.entries(given ?? {}).filter(([, value]) => value !== null));
  for (const [name, field] of Object.entries({ deviceNodes: "path", mounts: "hostPath", hooks: "path" })) {
    const list: unknown = edits[name] ?? [];
    if (!Array.isArray(list) || list.some((each) => typeof each?.[field] !== "string"))
      throw new Error(`"${name}" must be a list of entries with a "${field}"`);
  }
  return edits;
}
