// Looks up the container edits of devices, and the agent's GPUs, in Container Device Interface (CDI) specs.
import { type ContainerEdits, readCdi } from "../../../../contract/devices/cdi-specs.ts";
import { RuntimeFailure } from "../../../runtime.ts";

/** @throws RuntimeFailure if no CDI spec describes one of the devices */
export async function editsFor(
  names: readonly string[],
  dirs: readonly string[],
): Promise<readonly ContainerEdits[]> {
  const { shared, own } = await editsByScope(names, dirs);
  return [...shared, ...own];
}

/**
 * Returns the spec-level and the device-level edits separately.
 * @throws RuntimeFailure if no CDI spec describes one of the devices
 */
export async function editsByScope(
  names: readonly string[],
  dirs: readonly string[],
): Promise<{ readonly shared: readonly ContainerEdits[]; readonly own: readonly ContainerEdits[] }> {
  if (names.length === 0) return { shared: [], own: [] };
  const { devices, errors } = await readCdi(dirs);
  const parts = names.map((name) => {
    const found = devices.get(name);
    if (found !== undefined) return found;
    const others = errors.length === 0 ? "" : `; invalid files: ${errors.join("; ")}`;
    const text = `no CDI spec in ${dirs.join(", ")} describes the device "${name}"${others}`;
    throw new RuntimeFailure("launch-failed", text);
  });
  return {
    shared: [...new Set(parts.map(({ shared }) => shared))],
    own: [...new Set(parts.map(({ own }) => own))],
  };
}

/**
 * Returns one fully qualified name per GPU, skipping aliases and the "all" device, and a message for each invalid file.
 */
export async function cdiGpus(
  dirs: readonly string[],
): Promise<{ readonly gpus: readonly string[]; readonly errors: readonly string[] }> {
  const { devices, errors } = await readCdi(dirs);
  const found = new Map<string, string>();
  for (const [name, { own }] of devices) {
    const [kind = "", device = ""] = name.split("=");
    const content = JSON.stringify(own);
    if (kind.endsWith("/gpu") && device !== "all" && !found.has(content)) found.set(content, name);
  }
  return { gpus: [...found.values()], errors };
}
