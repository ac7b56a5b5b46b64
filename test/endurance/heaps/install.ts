// Builds Tepui from a copy of the sources, with the probe in every entry point.
import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { launcherCommand } from "../../../src/host/launcher.ts";
import { type SMALL_BOUNDS, withConstants } from "./bounds.ts";

const ROOT = join(import.meta.dirname, "../../..");
const INPUTS = ["{src,web,bin,scripts}", "{package,tsconfig}*.json"];

/** @returns the command that runs the installed `tepui` */
export function installInstrumented(directory: string, bounds: typeof SMALL_BOUNDS): readonly string[] {
  const at = (...path: string[]) => join(directory, ...path);
  for (const name of globSync(INPUTS, { cwd: ROOT })) cpSync(join(ROOT, name), at(name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), at("node_modules"));
  for (const [file, constants] of Object.entries(bounds))
    edit(at("src", file), (source) => withConstants(source, constants));
  execFileSync(process.execPath, [at("scripts/build.mjs"), at("installed/dist")], { stdio: "inherit" });
  for (const name of ["bin", "package.json"]) cpSync(at(name), at("installed", name), { recursive: true });
  rmSync(at("node_modules"));
  cpSync(join(import.meta.dirname, "probe.mjs"), at("probe.mjs"));
  // NODE_OPTIONS would not reach the processes that run as tasks, such as Kubernetes' executors.
  for (const file of globSync("**/*.js", { cwd: at("installed/dist"), exclude: ["chunks", "ui"] }))
    edit(at("installed/dist", file), (code) => `${code}\nimport ${JSON.stringify(at("probe.mjs"))};\n`);
  return launcherCommand([], at("installed/bin/tepui.mjs"));
}

function edit(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}
