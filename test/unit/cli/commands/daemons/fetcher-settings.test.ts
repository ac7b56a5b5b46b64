// The agent's fetcher cache flags.
import { Command } from "commander";
import { expect, test } from "vitest";
import {
  type FetcherCache,
  type FetcherFlags,
  fetcherSettings,
  toFetcherCache,
} from "../../../../../src/cli/commands/daemons/fetcher-settings.ts";
import { withSettings } from "../../../../../src/cli/flags/settings.ts";

async function cacheOf(workDir: string, ...args: string[]): Promise<FetcherCache> {
  const command = withSettings(new Command(), fetcherSettings)
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  await command.action(() => undefined).parseAsync(args, { from: "user" });
  return toFetcherCache({ workDir, ...command.opts<Omit<FetcherFlags, "workDir">>() });
}

test("defaults to 2 GB in the work directory and accepts Mesos' size formats", async () => {
  expect(await cacheOf("/work")).toEqual({ dir: "/work/fetched", bytesMax: 2 * 1024 ** 3 });
  expect((await cacheOf("/work", "--fetcher-cache-size", "500MB")).bytesMax).toBe(500 * 1024 ** 2);
  await expect(cacheOf("/work", "--fetcher-cache-size", "much")).rejects.toThrow('such as "2GB"');
});

test("gives each agent its own subdirectory of a shared cache directory", async () => {
  const args = ["--fetcher-cache-dir", "/cache"];
  const [one, two] = [await cacheOf("/one", ...args), await cacheOf("/two", ...args)];
  expect(one.dir).toMatch(/^\/cache\/tepui-\w+$/);
  expect(two.dir).not.toBe(one.dir);
});
