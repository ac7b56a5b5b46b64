// Copies examples/gang into a project of its own, which depends on the built package.
import { cp, mkdir, mkdtemp, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

/** @returns the project's directory */
export async function installGangExample(parent: string): Promise<string> {
  const project = await mkdtemp(join(parent, "tepui-gang-"));
  await cp(join(import.meta.dirname, "../../examples/gang"), project, { recursive: true });
  await writeFile(join(project, "package.json"), '{"type": "module"}');
  await mkdir(join(project, "node_modules"));
  const built = join(dirname(process.env.TEPUI_TEST_LAUNCHER ?? ""), "..");
  await symlink(built, join(project, "node_modules/tepui"));
  return project;
}
