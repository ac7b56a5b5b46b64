// `tepui setup`: folders for the machines of a cluster that is closed to strangers, to be copied there as they are.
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
/** Beside the machines' folders: who is called so would get what lies there. */
const TAKEN_NAMES = ["authority", "admin", "machines.json"];
/** Keys are for one user's eyes. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;

export function setupCommand(): Command {
  const command = new Command("setup")
    .description("make certificates, settings and unit files for the machines of a cluster")
    .argument("<folder>", "new, and named as the cluster is; one that is there gets further machines");
  return withSettings(command, [
    {
      flags: "--masters <host>",
      description: "machines that run masters, also as name=host:port; several with commas",
      separator: ",",
      variable: "TEPUI_SETUP_MASTERS",
    },
    {
      flags: "--agents <host>",
      description: "machines that run agents, in the same form; others can join later (tepui agents invite)",
      separator: ",",
      variable: "TEPUI_SETUP_AGENTS",
    },
    {
      flags: "--renew",
      description: "make new certificates for the machines that there are; each holds for a year",
      variable: "TEPUI_SETUP_RENEW",
    },
  ]).action(setup);
}

async function setup(name: string, flags: SetupFlags): Promise<void> {
  const folder = resolve(name);
  const cluster = folder.split("/").at(-1) ?? "";
  if (!NAME.test(cluster))
    throw new Error(`"${cluster}" is no name for a cluster: use letters, digits, dots and dashes`);
  const known = await readPlan(folder);
  const isNew = known.masters.length === 0;
  if (flags.renew === true) {
    if (isNew) throw new Error(`there is nothing to renew in ${folder}`);
    if (flags.masters !== undefined || flags.agents !== undefined)
      throw new Error("--renew is for the machines that there are: add others without it");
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
    throw new Error("a cluster needs masters: name their machines with --masters");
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

/** Of a machine's files; its settings may have been changed. */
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
    // Where it was put at first: since then another process may have come to the machine.
    const unit = await readFile(join(folder, machine.name, `tepui-${what}.service`), "utf8").catch(() => "");
    const there = /^WorkingDirectory=(.+)$/m.exec(unit)?.[1] ?? folderOn(plan, machine, what);
    return `  scp ${name}/${machine.name}/${files} root@${inScp(machine.address)}:${there}/`;
  };
  if (isTrial(plan)) return [`Renewed the certificates in ${name}; they are taken up without a restart.`];
  return [
    `Renewed the certificates in ${name}. Copy them; they are taken up without a restart:`,
    "",
    ...(await Promise.all(plan.masters.map(copy("master", "{tls,raft,services}.{pem,key}")))),
    ...(await Promise.all(plan.agents.map(copy("agent", "tls.*")))),
  ];
}

/** What the folder has been made for already. */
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
  if (isThere) throw new Error(`${folder} is there, and was not made by tepui setup: name another folder`);
  return { masters: [], agents: [] };
}

/** `host`, `host:port` or `name=host:port`. */
function machineOf(text: string, otherwise: string, port: number): Machine {
  const [, name = otherwise, place = ""] = /^(?:([^=]*)=)?(.*)$/s.exec(text.trim()) ?? [];
  if (!NAME.test(name))
    throw new Error(`"${name}" is no name for a machine: use letters, digits, dots and dashes`);
  if (TAKEN_NAMES.includes(name.toLowerCase()))
    throw new Error(`"${name}" is no name for a machine: the folder has something else of that name`);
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
    `Made ${folder}. Install Tepui on each machine, then start it there:`,
    "",
    ...masters.map(start("master")),
    ...agents.map(start("agent")),
    ...(plan.founders === null ? join : []),
    "",
    `To call the cluster from this shell:  . ${folder}/admin/env`,
    `Keep ${folder}/authority: whoever has it can pass for every machine.`,
  ];
}

function isTrial({ masters, agents }: ClusterPlan): boolean {
  return [...masters, ...agents].every(isThisMachine);
}

/** Where all machines are this one. */
function trialSteps(
  folder: string,
  masters: readonly Machine[],
  agents: readonly Machine[],
): readonly string[] {
  const start = (what: "master" | "agent") => (machine: Machine) =>
    `  (cd ${folder}/${machine.name}; tepui ${what} --config ${what}.json 2> log & echo $! > pid)`;
  const services = `${SERVICES_VARIABLES} tepui services --config services.json 2> services.log`;
  return [
    `Made ${folder}, all for this machine. Start it, and call it from this shell:`,
    "",
    ...masters.map(start("master")),
    ...agents.map(start("agent")),
    ...masters.slice(0, 1).map(({ name }) => `  (cd ${folder}/${name}; ${services} & echo $! >> pid)`),
    `  . ${folder}/admin/env`,
    "",
    `To end it:  kill $(cat ${folder}/*/pid)`,
  ];
}

function inScp({ host }: Address): string {
  return host.includes(":") ? `[${host}]` : host;
}
