// Builds Tepui as the .deb and the tarball install it: the bundle, the launcher and a Node binary of its own.
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";

const CHECKOUT = join(import.meta.dirname, "../..");

/**
 * @param installed the directory of an existing package to copy, or "" to build this checkout
 * @returns the path of the `tepui` command
 */
export function installPackage(directory: string, installed: string): string {
  if (installed === "") {
    const env = { ...process.env, NODE_ENV: "production" };
    const args = [join(CHECKOUT, "scripts/build.mjs"), join(directory, "dist")];
    execFileSync(process.execPath, args, { env, stdio: ["ignore", 2, 2] });
  }
  for (const name of ["bin", "package.json", ...(installed === "" ? [] : ["dist"])])
    cpSync(join(installed || CHECKOUT, name), join(directory, name), { recursive: true });
  cpSync(process.execPath, join(directory, "node/bin/node"));
  return join(directory, "bin/tepui.mjs");
}

export const PACKAGE_OPTION = ["", "measure the package in this directory instead of building one"] as const;
