// `tepui rotate`: replaces the store key or the CAs of a cluster from `tepui setup`. Each step checks that the cluster is
// ready for it, changes the setup directory, and prints the commands that copy the files.
import { basename, join, resolve } from "node:path";
import { Argument, Command } from "commander";
import { formatAddress } from "../../../kernel/address.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { hoursSetting } from "./cloud-settings.ts";
import { CA_STEPS } from "./rotate-ca.ts";
import { STORE_KEY_STEPS } from "./rotate-store-key.ts";
import type { Rotation, RotationStep } from "./rotation.ts";
import { readPlan, writeCloudFiles } from "./setup.ts";
import { copySteps } from "./setup-steps.ts";

interface RotateFlags {
  readonly timeout: number;
  readonly force?: boolean;
  readonly hours: number;
}

const settings: readonly Setting[] = [
  {
    flags: "--timeout <seconds>",
    description: "how long to wait for the machines to load the files of the previous step",
    default: 60,
    parse: wholeNumber(1, 1_000_000),
  },
  hoursSetting,
];

const forceSetting: Setting = {
  flags: "--force",
  description:
    "continue although some machines are not ready; they need the new files before they can connect again",
  variable: "TEPUI_ROTATE_FORCE",
};

export function rotateCommand(): Command {
  const command = new Command("rotate").description(
    "replace the store key or the CAs of a cluster from tepui setup",
  );
  const add = (name: string, description: string, steps: Readonly<Record<string, RotationStep>>) =>
    command
      .command(name)
      .description(description)
      .argument("<dir>", "directory that tepui setup created")
      .addArgument(new Argument("<step>", "run the steps in this order").choices(Object.keys(steps)))
      .action((dir: string, step: string, flags: RotateFlags) =>
        run(dir, steps[step] as RotationStep, flags),
      );
  withSettings(add("store-key", "add a new store key, or drop the old ones", STORE_KEY_STEPS), settings);
  withSettings(
    add("ca", "trust new CAs, reissue all certificates from them, or drop the old CAs", CA_STEPS),
    [...settings, forceSetting],
  );
  return command;
}

async function run(name: string, step: RotationStep, flags: RotateFlags): Promise<void> {
  const dir = resolve(name);
  const saved = await readPlan(dir);
  if (saved.masters.length === 0)
    throw new Error(`${dir} does not exist: give the directory that tepui setup created`);
  const plan = { cluster: basename(dir), ...saved, initialMembers: null };
  const master = plan.masters.map(({ address }) => formatAddress(address));
  useAdminCertificate(join(dir, "admin"));
  const rotation: Rotation = {
    name,
    dir,
    plan,
    force: flags.force === true,
    client: { master, timeout: flags.timeout },
  };
  const { done, masterFiles, agentFiles, next } = await step(rotation);
  const cloudNotice = await writeCloudFiles(name, plan, saved.install ?? {}, flags.hours);
  print([
    ...(await copySteps(name, dir, plan, { done, masterFiles, agentFiles })),
    "",
    ...cloudNotice,
    ...next,
  ]);
}

/** The shell's variables may belong to another cluster. */
function useAdminCertificate(dir: string): void {
  for (const name of ["TEPUI_TOKEN", "TEPUI_PRINCIPAL", "TEPUI_SECRET"]) delete process.env[name];
  Object.assign(process.env, {
    TEPUI_CA: join(dir, "ca.pem"),
    TEPUI_CERT: join(dir, "tls.pem"),
    TEPUI_KEY: join(dir, "tls.key"),
  });
}
