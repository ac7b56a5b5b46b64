// `tepui setup`: generates a ready-to-copy directory for each machine of a secured cluster.
import { access, mkdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { Command } from "commander";
import { newAdminPassword } from "../host/setup/admin-password.ts";
import {
  type Authorities,
  adminFiles,
  agentFiles,
  type ClusterPlan,
  type Files,
  folderOn,
  isThisMachine,
  type Machine,
  masterFiles,
  raftAddressOf,
  SERVICES_VARIABLES,
} from "../host/setup/machines.ts";
import { newStoreKey } from "../host/store-key.ts";
import { createAuthority, type KeyPair } from "../host/tls/authority.ts";
import { type Address, addressText, DEFAULT_PORTS, readAddress } from "../kernel/address.ts";
import { withSettings } from "./settings.ts";
import { print } from "./terminal.ts";

interface SetupFlags {
  readonly masters?: readonly string[];
  readonly agents?: readonly string[];
  readonly renew?: boolean;
}

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;
/** These are siblings of the machines' directories. A machine with such a name would receive their contents. */
const TAKEN_NAMES = ["authority", "admin", "machines.json"];
/** Only the owner may read the keys. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;

export function setupCommand(): Command {
  const command = new Command("setup")
    .description("generate certificates, settings and systemd units for the machines of a cluster")
    .argument(
      "<dir>",
      "output directory, whose name becomes the cluster name; use an existing one to add machines",
    );
  return withSettings(command, [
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
      flags: "--renew",
      description: "renew the certificates of all existing machines for one year",
      variable: "TEPUI_SETUP_RENEW",
    },
  ]).action(setup);
}

async function setup(name: string, flags: SetupFlags): Promise<void> {
  const folder = resolve(name);
  const cluster = folder.split("/").at(-1) ?? "";
  if (!NAME.test(cluster))
    throw new Error(`invalid cluster name "${cluster}": use letters, digits, dots and dashes`);
  const known = await readPlan(folder);
  const isNew = known.masters.length === 0;
  if (flags.renew === true) {
    if (isNew) throw new Error(`there is nothing to renew in ${folder}`);
    if (flags.masters !== undefined || flags.agents !== undefined)
      throw new Error(
        "--renew cannot be combined with --masters or --agents; add machines in a separate run",
      );
    const plan: ClusterPlan = { cluster, ...known, founders: null };
    await renew(folder, plan);
    print(await renewalSteps(name, folder, plan));
    return;
  }
  const added = {
    masters: (flags.masters ?? []).map((text, i) =>
      machineOf(text, `m${known.masters.length + i + 1}`, DEFAULT_PORTS.api),
    ),
    agents: (flags.agents ?? []).map((text, i) =>
      machineOf(text, `a${known.agents.length + i + 1}`, DEFAULT_PORTS.agent),
    ),
  };
  if (isNew && added.masters.length === 0)
    throw new Error("a cluster needs at least one master: specify it with --masters");
  const masters = [...known.masters, ...added.masters];
  const agents = [...known.agents, ...added.agents];
  refuseDoubles([...masters, ...agents]);
  const plan: ClusterPlan = { cluster, masters, agents, founders: isNew ? masters : null };
  if (isNew) await writeAdminPassword(folder);
  const authorities = await authoritiesIn(join(folder, "authority"), cluster);
  const now = Date.now();
  for (const machine of added.masters)
    await write(join(folder, machine.name), await masterFiles(plan, machine, authorities, now));
  for (const machine of added.agents)
    await write(join(folder, machine.name), await agentFiles(plan, machine, authorities, now));
  await write(join(folder, "admin"), await adminFiles(plan, authorities, join(folder, "admin"), now));
  await write(folder, { "machines.json": `${JSON.stringify({ masters, agents }, null, 2)}\n` });
  print(nextSteps(name, plan, added));
  for (const { address } of isNew ? masters.slice(0, 1) : [])
    print(
      `Web UI: https://${addressText(address)}/ui/ as admin, with the password in ${name}/admin/password`,
    );
}

/** Only for a new cluster: a master that is added later must know the same passwords as the others. */
async function writeAdminPassword(directory: string): Promise<void> {
  const { password, credentials } = newAdminPassword();
  await write(join(directory, "authority"), { credentials });
  await write(join(directory, "admin"), { password: `${password}\n` });
}

/** The files that a renewal replaces. Settings files are left alone because they may have been edited. */
const RENEWED = ["tls.pem", "tls.key", "raft.pem", "raft.key", "services.pem", "services.key"];

async function renew(folder: string, plan: ClusterPlan): Promise<void> {
  const authorities = await authoritiesIn(join(folder, "authority"), plan.cluster);
  const now = Date.now();
  const renewed = (files: Files): Files =>
    Object.fromEntries(Object.entries(files).filter(([name]) => RENEWED.includes(name)));
  for (const machine of plan.masters)
    await write(join(folder, machine.name), renewed(await masterFiles(plan, machine, authorities, now)));
  for (const machine of plan.agents)
    await write(join(folder, machine.name), renewed(await agentFiles(plan, machine, authorities, now)));
  const admin = join(folder, "admin");
  await write(admin, renewed(await adminFiles(plan, authorities, admin, now)));
}

async function renewalSteps(name: string, folder: string, plan: ClusterPlan): Promise<readonly string[]> {
  const copy = (what: "master" | "agent", files: string) => async (machine: Machine) => {
    // Uses the original install directory. The default may have changed if another process was added to the machine.
    const unit = await readFile(join(folder, machine.name, `tepui-${what}.service`), "utf8").catch(() => "");
    const there = /^WorkingDirectory=(.+)$/m.exec(unit)?.[1] ?? folderOn(plan, machine, what);
    return `  scp ${name}/${machine.name}/${files} root@${inScp(machine.address)}:${there}/`;
  };
  if (isTrial(plan)) return [`Renewed the certificates in ${name}. They are reloaded without a restart.`];
  return [
    `Renewed the certificates in ${name}. Copy them to the machines, where they are reloaded without a restart:`,
    "",
    ...(await Promise.all(plan.masters.map(copy("master", "{tls,raft,services}.{pem,key}")))),
    ...(await Promise.all(plan.agents.map(copy("agent", "tls.*")))),
  ];
}

/** Reads the machines that the directory already contains. */
async function readPlan(folder: string): Promise<Pick<ClusterPlan, "masters" | "agents">> {
  try {
    return JSON.parse(await readFile(join(folder, "machines.json"), "utf8"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
  const isThere = await access(folder).then(
    () => true,
    () => false,
  );
  if (isThere)
    throw new Error(`${folder} already exists and was not created by tepui setup: choose another directory`);
  return { masters: [], agents: [] };
}

/** `host`, `host:port` or `name=host:port`. */
function machineOf(text: string, otherwise: string, port: number): Machine {
  const [, name = otherwise, place = ""] = /^(?:([^=]*)=)?(.*)$/s.exec(text.trim()) ?? [];
  if (!NAME.test(name))
    throw new Error(`invalid machine name "${name}": use letters, digits, dots and dashes`);
  if (TAKEN_NAMES.includes(name.toLowerCase()))
    throw new Error(`invalid machine name "${name}": the name is reserved`);
  const address = readAddress(place, port);
  if (!address.ok) throw new Error(address.error);
  return { name, address: address.value };
}

function refuseDoubles(machines: readonly Machine[]): void {
  for (const [kind, of] of [
    ["name", ({ name }: Machine) => name],
    ["address", ({ address }: Machine) => addressText(address)],
  ] as const) {
    const all = machines.map(of);
    const twice = all.find((each, i) => all.indexOf(each) < i);
    if (twice !== undefined) throw new Error(`two machines have the ${kind} ${twice}`);
  }
}

async function authoritiesIn(folder: string, cluster: string): Promise<Authorities> {
  return {
    cluster: await authorityIn(folder, "ca", cluster),
    masters: await authorityIn(folder, "raft-ca", `${cluster} masters`),
    storeKey: await storeKeyIn(folder),
    credentials: await readIfPresent(join(folder, "credentials")),
  };
}

function readIfPresent(file: string): Promise<string | null> {
  return readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
}

async function storeKeyIn(folder: string): Promise<string> {
  const file = "store.key";
  const known = await readIfPresent(join(folder, file));
  if (known !== null) return known;
  const made = newStoreKey();
  await write(folder, { [file]: made });
  return made;
}

async function authorityIn(folder: string, file: string, name: string): Promise<KeyPair> {
  const [cert, key] = [join(folder, `${file}.pem`), join(folder, `${file}.key`)];
  try {
    return { cert: await readFile(cert, "utf8"), key: await readFile(key, "utf8") };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
  const made = await createAuthority(name, Date.now());
  await write(folder, { [`${file}.pem`]: made.cert, [`${file}.key`]: made.key });
  return made;
}

async function write(folder: string, files: Files): Promise<void> {
  await mkdir(folder, { recursive: true, mode: FOLDER_MODE });
  for (const [name, text] of Object.entries(files))
    await writeFile(join(folder, name), text, { mode: FILE_MODE });
}

function nextSteps(
  folder: string,
  plan: ClusterPlan,
  { masters, agents }: Pick<ClusterPlan, "masters" | "agents">,
): readonly string[] {
  const start = (what: "master" | "agent") => (machine: Machine) => {
    const { name, address } = machine;
    const there = folderOn(plan, machine, what);
    const units = what === "master" ? ["master", "services"] : [what];
    return (
      `  scp -r ${folder}/${name} root@${inScp(address)}:${there} && ` +
      `ssh root@${address.host} systemctl enable --now ` +
      units.map((unit) => `${there}/tepui-${unit}.service`).join(" ")
    );
  };
  if (isTrial(plan)) return trialSteps(folder, masters, agents);
  const join = masters.map(
    (machine) =>
      `  tepui members add ${machine.name} ${raftAddressOf(machine)} ${addressText(machine.address)}`,
  );
  return [
    `Created ${folder}. Install Tepui on each machine, then start it:`,
    "",
    ...masters.map(start("master")),
    ...agents.map(start("agent")),
    ...(plan.founders === null ? join : []),
    "",
    `To use the cluster from this shell:  . ${folder}/admin/env`,
    `Keep ${folder}/authority safe: its CA keys can be used to impersonate any machine.`,
  ];
}

function isTrial({ masters, agents }: ClusterPlan): boolean {
  return [...masters, ...agents].every(isThisMachine);
}

/** Instructions for a cluster that runs entirely on this machine. */
function trialSteps(
  folder: string,
  masters: readonly Machine[],
  agents: readonly Machine[],
): readonly string[] {
  const start = (what: "master" | "agent") => (machine: Machine) =>
    `  (cd ${folder}/${machine.name}; tepui ${what} --config ${what}.json 2> log & echo $! > pid)`;
  const services = `${SERVICES_VARIABLES} tepui services --config services.json 2> services.log`;
  return [
    `Created ${folder} for a cluster on this machine. To start it and use it from this shell:`,
    "",
    ...masters.map(start("master")),
    ...agents.map(start("agent")),
    ...masters.slice(0, 1).map(({ name }) => `  (cd ${folder}/${name}; ${services} & echo $! >> pid)`),
    `  . ${folder}/admin/env`,
    "",
    `To stop it:  kill $(cat ${folder}/*/pid)`,
  ];
}

function inScp({ host }: Address): string {
  return host.includes(":") ? `[${host}]` : host;
}
