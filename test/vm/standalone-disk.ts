// The disk for the parts that run the agent's code without the package and without a cluster.
import { copyFile, cp } from "node:fs/promises";
import { join, relative } from "node:path";
import { build, type Plugin } from "rolldown";
import { buildBusyboxArchive } from "../../src/host/containers/busybox-image.ts";
import { FILES_DIR, FILES_LABEL, writeIso } from "./image.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PROGRAMS = {
  "memory.mjs": "test/vm/memory-guest.ts",
  "ceph.mjs": "test/system/volumes/ceph/driver-checks.ts",
};

/** A bundle loads much faster under emulation. Its modules find their scripts in a copy of the sources. */
const SOURCE_URLS: Plugin = {
  name: "source-urls",
  transform: (code, id) =>
    id.startsWith(join(ROOT, "src"))
      ? code.replaceAll("import.meta.url", `"file://${FILES_DIR}/${relative(ROOT, id)}"`)
      : null,
};

export async function writeStandaloneDisk(dir: string): Promise<string> {
  const [root, iso] = [join(dir, "standalone"), join(dir, "standalone.iso")];
  for (const [name, path] of Object.entries(PROGRAMS)) {
    const output = { file: join(root, name), codeSplitting: false };
    await build({ input: join(ROOT, path), platform: "node", plugins: [SOURCE_URLS], output });
  }
  await copyFile(join(ROOT, "test/system/volumes/ceph/start-ceph.sh"), join(root, "start-ceph.sh"));
  await cp(join(ROOT, "src"), join(root, "src"), { recursive: true });
  await copyFile(process.execPath, join(root, "node"));
  await buildBusyboxArchive(join(root, "busybox.tar"));
  await writeIso(iso, FILES_LABEL, root);
  return iso;
}
