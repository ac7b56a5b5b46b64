// What the proxy and the commands for bind mounts need to reach the cluster as this machine.
import { randomUUID } from "node:crypto";
import { link, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hasCode, ifMissing } from "../../../../kernel/errors.ts";

import { Digests } from "./copies/digests.ts";
import { Upstream } from "./upstream.ts";

export interface Workstation {
  readonly upstream: Upstream;
  readonly machine: string;
  readonly digests: Digests;
  readonly returnedFile: string;
}

export async function openWorkstation(paths: {
  readonly certificates: string;
  readonly machine: string;
}): Promise<Workstation> {
  return {
    upstream: await Upstream.load(paths.certificates),
    machine: await machineId(paths.machine),
    digests: new Digests(),
    returnedFile: join(paths.certificates, "returned.json"),
  };
}

/** Hostnames change, and repeat among machines. */
async function machineId(file: string): Promise<string> {
  const found = await readFile(file, "utf8").catch(ifMissing);
  if (found !== undefined) return found.trim();
  const id = randomUUID();
  const temporary = `${file}.${process.pid}`;
  await writeFile(temporary, id, { flush: true });
  try {
    await link(temporary, file);
  } catch (error) {
    if (!hasCode(error, "EEXIST")) throw error;
  } finally {
    await rm(temporary);
  }
  return await machineId(file);
}
