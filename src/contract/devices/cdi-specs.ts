// Reads Container Device Interface (CDI) specs, which describe the container edits needed for a vendor's device such as
// `nvidia.com/gpu=0`. The files are reread for each container, because vendor tools can update them at any time.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parse } from "yaml";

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
  readonly devices: readonly { readonly name: string; readonly containerEdits: ContainerEdits }[];
  readonly containerEdits?: ContainerEdits;
}

interface Edits {
  /** The edits that apply to every device in the spec file. */
  readonly shared: ContainerEdits;
  readonly own: ContainerEdits;
}

interface CdiRegistry {
  /** By fully qualified name. */
  readonly devices: ReadonlyMap<string, Edits>;
  /** One message per invalid file. */
  readonly errors: readonly string[];
}

export async function readCdi(dirs: readonly string[]): Promise<CdiRegistry> {
  const devices = new Map<string, Edits>();
  const errors: string[] = [];
  for (const dir of dirs) {
    const names = (await readdir(dir).catch(() => [])).filter((name) => /\.(json|ya?ml)$/.test(name));
    for (const name of names.sort()) {
      try {
        const spec = validateSpecFile(parse(await readFile(join(dir, name), "utf8")));
        const shared = spec.containerEdits ?? {};
        for (const device of spec.devices) {
          devices.set(`${spec.kind}=${device.name}`, { shared, own: device.containerEdits });
        }
      } catch (error) {
        errors.push(`${join(dir, name)}: ${(error as Error).message}`);
      }
    }
  }
  return { devices, errors };
}

function validateSpecFile(document: unknown): SpecFile {
  const { kind, devices } = (document ?? {}) as Partial<SpecFile>;
  if (typeof kind !== "string" || !Array.isArray(devices)) throw new Error('"kind" or "devices" is missing');
  return document as SpecFile;
}
