// `tepui setup`: generates a ready-to-copy directory for each machine of a secured cluster.
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { Command } from "commander";
import { newStoreKey } from "../../../host/auth/store-key.ts";
import { newAdminPassword } from "../../../host/setup/admin-password.ts";
import type { InstallOptions } from "../../../host/setup/boot-script.ts";
import { cloudFiles } from "../../../host/setup/cloud-files.ts";
import {
  adminFiles,
  agentFiles,
  type ClusterPlan,
  type ClusterSecrets,
  type Files,
  isLocalMachine,
  type Machine,
  masterFiles,
  raftAddressOf,
} from "../../../host/setup/machines.ts";
import { createCa, type KeyPair } from "../../../http/ca.ts";
import {
  DEFAULT_PORTS,
  formatAddress,
  parseAddress,
  SERVICES_PORT_OFFSET_WITH_DOCKER,
} from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { parsePort } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { checkCaLifetimes } from "./ca-lifetimes.ts";
import { hoursSetting, installSettings, toInstallOptions } from "./cloud-settings.ts";
import { forgetMasters, selectMachines } from "./remove-machines.ts";
import { copySteps, nextSteps, removalSteps } from "./setup-steps.ts";

type SetupFlags = FlagsOf<typeof settings>;

const SAVED_FIELDS = ["masters", "agents", "region", "encryptNetwork", "servicesPort"] as const;

/** The contents of machines.json. */
interface SavedPlan extends Pick<ClusterPlan, (typeof SAVED_FIELDS)[number]> {
  readonly install?: InstallOptions;
}

const CLOUD_DIR = "cloud-init";
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
/** These are siblings of the machines' directories. A machine with such a name would receive their contents. */
const RESERVED_NAMES = ["authority", "admin", "machines.json", CLOUD_DIR];
/** Only the owner may read the keys. */
const FILE_MODE = 0o600;
const DIR_MODE = 0o700;

const settings = [
  {
    flags: "--masters <host>",
    description: "comma-separated master machines, each as host, host:port or name=host:port",
    separator: ",",
    variable: "TEPUI_SETUP_MASTERS",
  },
  {
    flags: "--agents <host>",
    description: "agent machines, in the same format; more can join later (tepui agents invite)",
    separator: ",",
    variable: "TEPUI_SETUP_AGENTS",
  },
  {
    flags: "--remove <name>",
    description:
      "comma-separated names of retired machines, such as m2,a2; does not change the running cluster",
    separator: ",",
    variable: "TEPUI_SETUP_REMOVE",
  },
  {
    flags: "--renew",
    description: "renew the certificates of all existing machines for one year",
    variable: "TEPUI_SETUP_RENEW",
  },
  {
    flags: "--region <name>",
    description: "region of a new cluster's fault domains",
    defaultText: "the cluster name",
    variable: "TEPUI_SETUP_REGION",
  },
  {
    flags: "--encrypt-network",
    description:
      "encrypt a new cluster's network with WireGuard; for a running one, use tepui network encryption on",
    defaultText: "on, unless the masters have loopback addresses",
    variable: "TEPUI_SETUP_ENCRYPT_NETWORK",
  },
  {
    flags: "--services-port <port>",
    description:
      "port of a new cluster's services API; with Marathon's 8080, containers cannot publish that port",
    defaultText: `the masters' port plus ${SERVICES_PORT_OFFSET_WITH_DOCKER}, normally ${DEFAULT_PORTS.api + SERVICES_PORT_OFFSET_WITH_DOCKER}`,
    variable: "TEPUI_SETUP_SERVICES_PORT",
    parse: parsePort,
  },
  hoursSetting,
  ...installSettings,
] as const satisfies readonly Setting[];

export function setupCommand(): Command {
  const command = new Command("setup")
    .description(
      "generate certificates, settings, systemd units and cloud-init user data for the machines of a cluster",
    )
    .argument(
      "<dir>",
      "output directory, whose name becomes the cluster name; use an existing one to add or remove machines",
    );
  return withSettings(command, settings)
    .option("--no-encrypt-network", "send the traffic between a new cluster's containers in clear text")
    .action(setup);
}

async function setup(name: string, flags: SetupFlags): Promise<void> {
  const dir = resolve(name);
  const cluster = dir.split("/").at(-1) ?? "";
  if (!NAME.test(cluster))
    throw new Error(`invalid cluster name "${cluster}": use letters, digits, dots and dashes`);
  const existing = await readPlan(dir);
  const isNew = existing.masters.length === 0;
  const install = { ...existing.install, ...toInstallOptions(flags) };
  if (!isNew) rejectChangedSettings(flags, existing);
  if (flags.renew === true)
    return await runRenewal(name, flags, { cluster, ...existing, initialMembers: null }, install);
  const { kept, removed } = selectMachines(existing, flags.remove?.map((each) => each.trim()) ?? []);
  const usedNames = isNew ? [] : await readdir(dir);
  const added = {
    masters: parseMachines(flags.masters ?? [], "m", existing.masters, usedNames, DEFAULT_PORTS.api),
    agents: parseMachines(flags.agents ?? [], "a", existing.agents, usedNames, DEFAULT_PORTS.agent),
  };
  if (isNew && added.masters.length === 0)
    throw new Error("a cluster needs at least one master: specify it with --masters");
  const masters = [...kept.masters, ...added.masters];
  const agents = [...kept.agents, ...added.agents];
  rejectDuplicates([...masters, ...agents]);
  const reused = [...added.masters, ...added.agents].find((machine) => usedNames.includes(machine.name));
  if (reused !== undefined)
    throw new Error(`${name}/${reused.name} exists: a machine cannot have the name of a removed one`);
  const region = isNew ? newRegion(flags, cluster, masters) : existing.region;
  const plan: ClusterPlan = {
    cluster,
    masters,
    agents,
    region,
    encryptNetwork: isNew ? newEncryption(flags, masters) : existing.encryptNetwork,
    servicesPort: isNew ? newServicesPort(flags, masters, agents) : existing.servicesPort,
    initialMembers: isNew ? masters : null,
  };
  if (added.masters.length > 0 && masters.length % 2 === 0)
    printNotice(
      `${masters.length} masters tolerate no more failures than ${masters.length - 1}: use an odd number${isNew ? "" : ", or pass a replaced master to --remove"}`,
    );
  if (isNew) await writeAdminPassword(dir);
  const secrets = await loadOrCreateSecrets(join(dir, "authority"), cluster);
  const now = Date.now();
  for (const machine of added.masters)
    await write(join(dir, machine.name), await masterFiles(plan, machine, secrets, now));
  for (const machine of added.agents)
    await write(join(dir, machine.name), await agentFiles(plan, machine, secrets, now));
  const changesMachines = !isNew && (flags.masters ?? flags.agents ?? flags.remove) !== undefined;
  const admin = await adminFiles(plan, secrets, join(dir, "admin"), now);
  // A new certificate would leave the previous one valid, and forgotten.
  const keepsCertificate = changesMachines && existsSync(join(dir, "admin/tls.pem"));
  await write(join(dir, "admin"), keepsCertificate ? { env: admin.env } : admin);
  if (removed.masters.length > 0) await forgetMasters(dir, join(dir, CLOUD_DIR), plan, removed.masters);
  await savePlan(dir, plan, install);
  const onlyRemoves = flags.remove !== undefined && added.masters.length + added.agents.length === 0;
  if (!onlyRemoves) print(nextSteps(name, plan, added));
  if (flags.remove !== undefined) print(await removalSteps(name, dir, plan, { kept, removed }));
  const cloudLines = await writeCloudFiles(name, plan, install, flags.hours);
  if (!onlyRemoves) print(cloudLines);
  for (const { address } of isNew ? masters.slice(0, 1) : [])
    print(
      `Web UI: https://${formatAddress(address)}/ui/ as admin, with the password in ${name}/admin/password`,
    );
}

function rejectChangedSettings(flags: SetupFlags, existing: SavedPlan): void {
  if (flags.region !== undefined && flags.region.trim() !== existing.region)
    throw new Error("--region applies only to a new cluster, because all masters must have the same region");
  if (flags.encryptNetwork === true && existing.encryptNetwork !== true)
    throw new Error("--encrypt-network applies only to a new cluster; run: tepui network encryption on");
  if (flags.encryptNetwork === false && existing.encryptNetwork === true)
    throw new Error("--no-encrypt-network applies only to a new cluster; run: tepui network encryption off");
  if (flags.servicesPort !== undefined && flags.servicesPort !== existing.servicesPort)
    throw new Error('--services-port applies only to a new cluster; set "port" in each services.json');
}

async function runRenewal(
  name: string,
  flags: SetupFlags,
  plan: ClusterPlan,
  install: InstallOptions,
): Promise<void> {
  const dir = resolve(name);
  if (plan.masters.length === 0) throw new Error(`there is nothing to renew in ${dir}`);
  if ((flags.masters ?? flags.agents ?? flags.remove) !== undefined)
    throw new Error(
      "--renew cannot be combined with --masters, --agents or --remove; change machines in a separate run",
    );
  await checkCaLifetimes(name, Date.now());
  await renew(dir, plan);
  await savePlan(dir, plan, install);
  print(await copySteps(name, dir, plan, RENEWAL));
  print(["", ...AFTER_RENEWAL]);
  print(await writeCloudFiles(name, plan, install, flags.hours));
}

function newRegion({ region }: SetupFlags, cluster: string, masters: readonly Machine[]): string | undefined {
  return region?.trim() || (masters.every(isLocalMachine) ? undefined : cluster);
}

/** No traffic leaves the machine of a trial cluster. */
function newEncryption({ encryptNetwork }: SetupFlags, masters: readonly Machine[]): true | undefined {
  return (encryptNetwork ?? !masters.every(isLocalMachine)) || undefined;
}

/** The masters of a trial cluster share a machine, so each has its own port. */
function newServicesPort(
  flags: SetupFlags,
  masters: readonly Machine[],
  agents: readonly Machine[],
): number | undefined {
  const first = masters.find((each) => !isLocalMachine(each));
  if (first === undefined) {
    if (flags.servicesPort === undefined) return undefined;
    throw new Error("--services-port does not apply to masters on a loopback address");
  }
  const port = flags.servicesPort ?? first.address.port + SERVICES_PORT_OFFSET_WITH_DOCKER;
  if (isTaken(port, masters, agents) || port === 0 || port === DEFAULT_PORTS.docker)
    throw new Error(`the services API cannot use port ${port}: choose another with --services-port`);
  return port;
}

/** Whether a master or an agent has the port on a master's machine. */
function isTaken(port: number, masters: readonly Machine[], agents: readonly Machine[]): boolean {
  const taken = [
    ...[...masters, ...agents].map(({ address }) => formatAddress(address)),
    ...masters.map(raftAddressOf),
  ];
  return masters.some(({ address }) => taken.includes(formatAddress({ ...address, port })));
}

/** Keeps the fields that it does not know, which the previous release reads after a rollback. */
async function savePlan(dir: string, plan: ClusterPlan, install: InstallOptions): Promise<void> {
  const saved = {
    ...JSON.parse((await readIfPresent(join(dir, "machines.json"))) ?? "{}"),
    ...Object.fromEntries(SAVED_FIELDS.map((field) => [field, plan[field]])),
    ...(Object.keys(install).length > 0 && { install }),
  };
  await write(dir, { "machines.json": `${JSON.stringify(saved, null, 2)}\n` });
}

/** Every run rewrites these files from the machines' directories, with a new invitation. @returns lines to print */
export async function writeCloudFiles(
  dir: string,
  plan: ClusterPlan,
  install: InstallOptions,
  hours: number,
): Promise<readonly string[]> {
  if (plan.masters.every(isLocalMachine)) return [];
  const ca = await loadOrCreateCa(join(dir, "authority"), "ca", plan.cluster);
  const readFiles = ({ name }: Machine) => readDirectory(join(dir, name));
  try {
    await write(join(dir, CLOUD_DIR), await cloudFiles(plan, ca, { install, hours, readFiles }, Date.now()));
  } catch (error) {
    // An operator who does not use cloud-init may have removed a master's directory, or added large files to it.
    printNotice(`${dir}/${CLOUD_DIR} was not updated: ${errorMessage(error)}`);
    return [];
  }
  return [
    `User data and a Heat template are in ${dir}/${CLOUD_DIR}. Their invitation expires in ${hours} h.`,
  ];
}

async function readDirectory(dir: string): Promise<Files> {
  const files = (await readdir(dir, { withFileTypes: true })).filter((entry) => !entry.isDirectory());
  const read = async ({ name }: { readonly name: string }) => [name, await readFile(join(dir, name), "utf8")];
  return Object.fromEntries(await Promise.all(files.map(read)));
}

/** Only for a new cluster: a master that is added later must know the same passwords as the others. */
async function writeAdminPassword(directory: string): Promise<void> {
  const { password, credentials } = newAdminPassword();
  await write(join(directory, "authority"), { credentials });
  await write(join(directory, "admin"), { password: `${password}\n` });
}

/** The files that a renewal replaces. Settings files are left alone because they may have been edited. */
const RENEWED_FILES = ["tls.pem", "tls.key", "raft.pem", "raft.key", "services.pem", "services.key"];

const RENEWAL = {
  done: "Renewed the certificates",
  masterFiles: "{tls,raft,services}.{pem,key}",
  agentFiles: "tls.*",
};

const AFTER_RENEWAL = [
  "A machine that is switched off needs its files when it returns.",
  "Replace any copies of the admin's certificate. If a Docker context uses it, run tepui docker context again.",
  "To check the result:  tepui doctor cluster",
];

export async function renew(dir: string, plan: ClusterPlan): Promise<void> {
  const secrets = await loadOrCreateSecrets(join(dir, "authority"), plan.cluster);
  const now = Date.now();
  const renewed = (files: Files): Files =>
    Object.fromEntries(Object.entries(files).filter(([name]) => RENEWED_FILES.includes(name)));
  for (const machine of plan.masters)
    await write(join(dir, machine.name), renewed(await masterFiles(plan, machine, secrets, now)));
  for (const machine of plan.agents)
    await write(join(dir, machine.name), renewed(await agentFiles(plan, machine, secrets, now)));
  const admin = join(dir, "admin");
  await write(admin, renewed(await adminFiles(plan, secrets, admin, now)));
}

/** Reads the machines that the directory already contains. */
export async function readPlan(dir: string): Promise<SavedPlan> {
  const saved = await readIfPresent(join(dir, "machines.json"));
  if (saved !== null) return JSON.parse(saved);
  if (existsSync(dir))
    throw new Error(`${dir} already exists and was not created by tepui setup: choose another directory`);
  return { masters: [], agents: [] };
}

/** Default names are the prefix and a number, and skip the names of removed machines. */
function parseMachines(
  texts: readonly string[],
  prefix: string,
  existing: readonly Machine[],
  usedNames: readonly string[],
  port: number,
): readonly Machine[] {
  let number = existing.length;
  return texts.map((text) => {
    do number++;
    while (usedNames.includes(`${prefix}${number}`));
    return parseMachine(text, `${prefix}${number}`, port);
  });
}

/** `host`, `host:port` or `name=host:port`. */
function parseMachine(text: string, defaultName: string, port: number): Machine {
  const [, name = defaultName, hostPort = ""] = /^(?:([^=]*)=)?(.*)$/s.exec(text.trim()) ?? [];
  if (!NAME.test(name))
    throw new Error(`invalid machine name "${name}": use letters, digits, dots and dashes`);
  if (RESERVED_NAMES.includes(name.toLowerCase()))
    throw new Error(`invalid machine name "${name}": the name is reserved`);
  const address = parseAddress(hostPort, port);
  if (!address.ok) throw new Error(address.error);
  return { name, address: address.value };
}

function rejectDuplicates(machines: readonly Machine[]): void {
  for (const [kind, of] of [
    ["name", ({ name }: Machine) => name],
    ["address", ({ address }: Machine) => formatAddress(address)],
  ] as const) {
    const all = machines.map(of);
    const duplicate = all.find((each, i) => all.indexOf(each) < i);
    if (duplicate !== undefined)
      throw new Error(
        `two machines have the ${kind} ${duplicate}; to add machines to an existing directory, list only the new ones`,
      );
  }
}

async function loadOrCreateSecrets(dir: string, cluster: string): Promise<ClusterSecrets> {
  return {
    cluster: await loadOrCreateCa(dir, "ca", cluster),
    masters: await loadOrCreateCa(dir, "raft-ca", `${cluster} masters`),
    storeKey: await loadOrCreateStoreKey(dir),
    credentials: await readIfPresent(join(dir, "credentials")),
  };
}

function readIfPresent(file: string): Promise<string | null> {
  return readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
}

async function loadOrCreateStoreKey(dir: string): Promise<string> {
  const file = "store.key";
  const existing = await readIfPresent(join(dir, file));
  if (existing !== null) return existing;
  const created = newStoreKey();
  await write(dir, { [file]: created });
  return created;
}

async function loadOrCreateCa(dir: string, file: string, name: string): Promise<KeyPair> {
  const cert = await readIfPresent(join(dir, `${file}.pem`));
  const key = await readIfPresent(join(dir, `${file}.key`));
  if (cert !== null && key !== null) return { cert, key };
  const created = await createCa(name, Date.now());
  await write(dir, { [`${file}.pem`]: created.cert, [`${file}.key`]: created.key });
  return created;
}

export async function write(dir: string, files: Files): Promise<void> {
  await mkdir(dir, { recursive: true, mode: DIR_MODE });
  for (const [name, text] of Object.entries(files))
    await writeFile(join(dir, name), text, { mode: FILE_MODE });
}
