// Finds the processes that use a directory: masters and agents have it in their arguments, and tasks run in it.
import { readdir, readFile, readlink } from "node:fs/promises";

/** Returns the pid and command line of each process, except this process and zombies. */
export async function processesOf(folder: string): Promise<readonly string[]> {
  const ids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const found = await Promise.all(ids.map((id) => wordsIfOf(id, folder)));
  return found.filter((words) => words !== undefined);
}

async function wordsIfOf(id: string, folder: string): Promise<string | undefined> {
  try {
    const words = (await readFile(`/proc/${id}/cmdline`, "utf8")).replaceAll("\0", " ").trim();
    const cwd = await readlink(`/proc/${id}/cwd`);
    return words.includes(folder) || cwd.startsWith(folder) ? `${id} ${words}` : undefined;
  } catch {
    // The process has exited, or is a kernel thread.
    return undefined;
  }
}
