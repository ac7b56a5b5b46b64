// `tepui join`: configures and starts the packaged agent on this machine.

import { execFile } from "node:child_process";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { text as readStream } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Command } from "commander";
import { replaceFile } from "../../../files/replace.ts";
import {
  configuredResources,
  parseAttributes,
  withInstalledPorts,
} from "../../../host/config/agent-resources.ts";
import { parseLenientJson } from "../../../host/config/lenient-json.ts";
import { isContainerdInstalled } from "../../../host/containers/installed.ts";
import { retirementFile } from "../../../host/daemons/retirement.ts";
import { checkClusterNetwork } from "../../../host/doctor/cluster-network.ts";
import { MastersUnavailable } from "../../../host/tls/certificate-requests.ts";
import {
  formatInvitation,
  INVITATION_PATTERN,
  parseInvitation,
  rejectLastingInvitation,
} from "../../../host/tls/invitation.ts";
import { isAgentRegistered, type Joined, joinWithInvitation } from "../../../host/tls/join.ts";
import { DEFAULT_PORTS } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { blockMetadataSetting, parseHostFlag, parsePort } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, validated, wholeNumber, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { readDaemons } from "../doctor/daemons.ts";

const SETTINGS_FILE = "/etc/tepui/agent.json";
const WORK_DIR = "/var/lib/tepui/agent";
const UNIT = "tepui-agent";
const POLL_MS = 500;

/** The settings that go into the agent's settings file. */
type AgentSettings = Omit<FlagsOf<typeof settings>, "wait"> & { readonly "work-dir"?: string };

const settings = [
  {
    flags: "--wait <seconds>",
    description: "how long to wait for the agent to register; with 0, only start the agent",
    default: 120,
    parse: wholeNumber(0, 86_400),
  },
  {
    flags: "--ip <address>",
    description: "address to advertise",
    defaultText: "the address on the route to the masters",
    parse: parseHostFlag,
  },
  {
    flags: "--port <port>",
    description: "port of the agent's HTTP API",
    defaultText: "5051",
    parse: parsePort,
  },
  {
    flags: "--hostname <name>",
    description: "hostname to report in offers",
    defaultText: "the system's hostname",
  },
  {
    flags: "--resources <text>",
    description: 'resources to offer, such as "cpus:4;mem:8192"',
    defaultText: "detected from the host, with the ports 80, 443 and 31000 to 32000",
    parse: (text) => validated(text, configuredResources),
  },
  {
    flags: "--attributes <text>",
    description: 'agent attributes, such as "rack:r1"',
    parse: (text) => validated(text, parseAttributes),
  },
  blockMetadataSetting,
] as const satisfies readonly Setting[];

export function joinCommand(): Command {
  const command = new Command("join")
    .description(`join this machine to a cluster: write ${SETTINGS_FILE} and enable the ${UNIT} unit`)
    .argument("<invitation>", "invitation from tepui agents invite or tepui setup, or - for standard input");
  return withSettings(command, settings).action(join);
}

async function join(argument: string, flags: AgentSettings & { readonly wait: number }): Promise<void> {
  rejectLastingInvitation([argument]);
  const given = argument === "-" ? await readStream(process.stdin) : argument;
  // Accepts the whole output of `tepui agents invite`, and lines that a mail program wrapped.
  const [found = given] = INVITATION_PATTERN.exec(given.replaceAll(/\s/g, "")) ?? [];
  const invitation = formatInvitation(parseInvitation(found));
  if (process.getuid?.() !== 0) throw new Error("tepui join must run as root: use sudo");
  await systemctl("cat").catch((error: unknown) => {
    throw new Error(
      `the ${UNIT} unit is not available (${errorMessage(error)}): install Tepui's .deb or tarball, or add this machine with tepui setup --agents`,
    );
  });
  const text = await settingsText(invitation, flags);
  const agent = await parseSettings(text);
  // Join before anything is installed, so that a rejected invitation leaves no failing unit.
  const redeem = () =>
    joinWithInvitation(agent["work-dir"] ?? WORK_DIR, invitation, { hostname: agent.hostname, ip: agent.ip });
  const deadline = performance.now() + flags.wait * 1_000;
  const joined = flags.wait === 0 ? null : await redeemUntil(redeem, deadline);
  await mkdir(dirname(SETTINGS_FILE), { recursive: true });
  // An existing file would keep its mode, and the invitation is a credential.
  await replaceFile(SETTINGS_FILE, text, { mode: 0o600, isShared: true });
  await rm(retirementFile(agent["work-dir"] ?? WORK_DIR), { force: true });
  await systemctl("enable");
  await systemctl("restart");
  if (joined instanceof Error) throw new Error(`${joined.message}. ${UNIT} is enabled and keeps trying`);
  if (joined === null) print(`Started ${UNIT}. It joins the cluster as soon as a master responds.`);
  else {
    await waitForRegistration(joined, agent.port ?? DEFAULT_PORTS.agent, deadline);
    print(`This machine has joined the cluster. The agent's settings are in ${SETTINGS_FILE}.`);
  }
  await printNetworkProblems();
}

async function waitForRegistration(joined: Joined, port: number, deadline: number): Promise<void> {
  while (!(await isAgentRegistered(joined, port))) {
    if (performance.now() > deadline)
      throw new Error(`the agent has not registered, and keeps trying. Its log:\n${await recentLog()}`);
    await sleep(POLL_MS);
  }
}

/** An agent registers even if it cannot join the cluster network, and then gets no containers on that network. */
async function printNetworkProblems(): Promise<void> {
  const [daemon] = (await readDaemons([SETTINGS_FILE])).daemons;
  if (daemon?.runtime == null) return;
  for (const { status, message, commands = [] } of await checkClusterNetwork(daemon, daemon.runtime))
    if (status === "warning") print([`Warning: ${message}`, ...commands.map((command) => `  ${command}`)]);
}

async function redeemUntil(redeem: () => Promise<Joined>, deadline: number): Promise<Joined | Error> {
  for (;;) {
    try {
      return await redeem();
    } catch (error) {
      if (!(error instanceof MastersUnavailable)) throw error;
      if (performance.now() > deadline) return error;
    }
    await sleep(POLL_MS);
  }
}

/** In an existing file only the invitation changes, because the operator may have edited the rest. */
async function settingsText(invitation: string, flags: AgentSettings): Promise<string> {
  const existing = await readFile(SETTINGS_FILE, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (existing !== undefined) {
    if (!INVITATION_PATTERN.test(existing))
      throw new Error(`${SETTINGS_FILE} already configures an agent without an invitation: remove it first`);
    const current = await parseSettings(existing);
    const hasSameResources = current.resources === withInstalledPorts(flags.resources);
    const changed = Object.entries({
      ...toFileSettings(flags),
      ...(hasSameResources && { resources: undefined }),
    }).find(([name, value]) => value !== undefined && value !== Reflect.get(current, name));
    if (changed !== undefined)
      throw new Error(`${SETTINGS_FILE} already exists: set "${changed[0]}" there instead`);
    return existing.replace(INVITATION_PATTERN, invitation);
  }
  const hasContainerd = await isContainerdInstalled();
  if (!hasContainerd)
    print(`containerd is not installed, so this agent cannot run images. Install it, then restart ${UNIT}.`);
  return `${JSON.stringify(joinedAgentSettings(invitation, flags, hasContainerd), null, 2)}\n`;
}

/** The contents of a new settings file. */
export function joinedAgentSettings(
  invitation: string,
  flags: AgentSettings,
  hasContainerd: boolean,
): object {
  return {
    listen: flags.ip?.includes(":") === true ? "::" : "0.0.0.0",
    ...toFileSettings(flags),
    resources: withInstalledPorts(flags.resources),
    "work-dir": WORK_DIR,
    runtime: hasContainerd ? "containerd" : "auto",
    "authenticate-http-readonly": true,
    "authenticate-http-readwrite": true,
    "authenticate-http-executors": true,
    join: invitation,
  };
}

function toFileSettings({ ip, port, hostname, resources, attributes, blockMetadataService }: AgentSettings) {
  return { ip, port, hostname, resources, attributes, "block-metadata-service": blockMetadataService };
}

async function parseSettings(text: string): Promise<AgentSettings> {
  return (await parseLenientJson(text, SETTINGS_FILE)) as AgentSettings;
}

function systemctl(verb: string): Promise<unknown> {
  return promisify(execFile)("systemctl", [verb, UNIT]);
}

function recentLog(): Promise<string> {
  const args = ["--unit", UNIT, "--lines", "5", "--output", "cat"];
  return promisify(execFile)("journalctl", args).then(({ stdout }) => stdout.trim(), errorMessage);
}
