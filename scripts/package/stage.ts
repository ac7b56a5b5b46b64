// Lays out the files that both packages install.
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { CONFIG_DIR, DAEMONS, SYSTEM_USERS, systemdUnit } from "../../src/host/setup/units.ts";
import { type Architecture, nodeDistribution } from "./node-binary.ts";
import { ROOT, run, write } from "./project.ts";

const DOCUMENTS = ["docs", "examples", "monitoring", "README.md", "CHANGELOG.md"];

/**
 * @param tree stands for the root directory of the target machine
 * @param work a temporary directory
 */
export function stageFiles(tree: string, architecture: Architecture, work: string): void {
  const usr = join(tree, "usr");
  const lib = join(usr, "lib/tepui");
  run(process.execPath, [join(ROOT, "scripts/build.mjs"), join(lib, "dist")]);
  copy(ROOT, ["bin", "package.json", "LICENSE", "NOTICE"], lib);
  copy(nodeDistribution(architecture, work), ["bin/node", "LICENSE"], join(lib, "node"));
  copy(ROOT, DOCUMENTS, join(usr, "share/doc/tepui"));
  symlinkSync("../../../lib/tepui/LICENSE", join(usr, "share/doc/tepui/copyright"));
  mkdirSync(join(usr, "bin"));
  symlinkSync("../lib/tepui/bin/tepui.mjs", join(usr, "bin/tepui"));
  for (const daemon of DAEMONS)
    write(
      join(usr, `lib/systemd/system/tepui-${daemon}.service`),
      systemdUnit(daemon, CONFIG_DIR, "/usr/bin/tepui"),
    );
  write(join(usr, "lib/sysusers.d/tepui.conf"), SYSTEM_USERS);
  writeCompletion(join(lib, "dist/cli/main.js"), join(usr, "share"));
  // The checkout's modes depend on its owner's umask.
  run("chmod", ["-R", "u=rwX,go=rX", tree]);
}

function copy(from: string, names: readonly string[], to: string): void {
  for (const name of names) cpSync(join(from, name), join(to, name), { recursive: true });
}

function writeCompletion(cli: string, share: string): void {
  const script = (shell: string) =>
    execFileSync(process.execPath, [cli, "completion", shell], { encoding: "utf8" });
  write(join(share, "bash-completion/completions/tepui"), script("bash"));
  write(join(share, "fish/vendor_completions.d/tepui.fish"), script("fish"));
  // zsh runs the file as the body of the function at the first Tab, which must already complete.
  const zsh = `${script("zsh")}_tepui "$@"\n`;
  // Debian searches the first directory, and RHEL the second.
  for (const dir of ["vendor-completions", "site-functions"]) write(join(share, "zsh", dir, "_tepui"), zsh);
}
