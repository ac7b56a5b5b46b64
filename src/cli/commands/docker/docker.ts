// `tepui docker context`: points Docker's CLI and SDKs at the cluster.
import { Command, InvalidArgumentError } from "commander";
import type { IssuedCertificate } from "../../../frameworks/docker/hosting/issuer.ts";
import { requestCertificate } from "../../../http/ca.ts";
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../../kernel/address.ts";
import { createServicesClient, NotFoundError } from "../../client/services.ts";
import { type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import {
  certificateDirectory,
  dockerConfigDirectory,
  ownerOfContext,
  removeContext,
  selectContext,
  selectedContext,
  writeContext,
} from "./context-files.ts";
import { exportLines } from "./shell-exports.ts";

interface ContextFlags extends ServiceFlags {
  readonly name?: string;
  readonly server?: string;
  readonly env?: boolean;
  readonly remove?: boolean;
}

type Issued = IssuedCertificate & { readonly address: string };

const settings: readonly Setting[] = [
  {
    flags: "--name <name>",
    description: "name of the context",
    variable: "TEPUI_DOCKER_CONTEXT",
    defaultText: "tepui-NAMESPACE, or tepui outside namespaces",
    parse: parseName,
  },
  {
    flags: "--server <host[:port]>",
    description: "address of the Docker API: any services process, or a TCP load balancer in front of them",
    variable: "TEPUI_DOCKER_SERVER",
    defaultText: "the host of the services API",
    parse: parseServer,
  },
  {
    flags: "--env",
    description:
      "print shell commands that set the variables for Docker's SDKs, instead of selecting the context",
    variable: "TEPUI_DOCKER_ENV",
  },
  { flags: "--remove", description: "remove the context and its key", variable: "TEPUI_DOCKER_REMOVE" },
];

export function dockerCommand(): Command {
  const command = new Command("docker").description("use Docker's tools with the cluster");
  const context = command
    .command("context")
    .description(
      "create and select a docker context, with a client certificate that stands for your credential",
    );
  withSettings(context, [...settings, ...serviceSettings]);
  withNamespace(context, undefined, "namespace that the context sees").action((flags: ContextFlags) => {
    if (flags.remove === true && flags.env === true)
      context.error("error: --remove cannot be used with --env");
    return flags.remove === true ? remove(flags) : create(flags);
  });
  return command;
}

function parseName(text: string): string {
  const name = text.trim();
  if (/^[a-z\d][\w.+-]+$/i.test(name) && name !== "default") return name;
  throw new InvalidArgumentError('It must be letters, digits and "_.+-", and not "default".');
}

function parseServer(text: string): string {
  const address = parseAddress(text.trim().replace(/^(tcp|https):\/\//i, ""), DEFAULT_PORTS.docker);
  if (!address.ok) throw new InvalidArgumentError(`${address.error}.`);
  return formatAddress(address.value);
}

function defaultName(namespace = ""): string {
  return namespace === "" ? "tepui" : `tepui-${namespace}`;
}

async function create(flags: ContextFlags): Promise<void> {
  const { request, key } = await requestCertificate("docker");
  const issued = await fetchCertificate(flags, request);
  const config = dockerConfigDirectory();
  const name = flags.name ?? defaultName(issued.namespace);
  if ((await ownerOfContext(config, name)) === "other")
    throw new Error(`docker context ${name} exists and is not Tepui's; choose another name with --name`);
  const host = `tcp://${flags.server ?? issued.address}`;
  const description = describe(issued);
  await writeContext(config, {
    name,
    description,
    host,
    files: { ca: issued.ca, cert: issued.certificate, key },
  });
  if (flags.env === true) return printVariables(host, certificateDirectory(config, name));
  await selectContext(config, name);
  const overriding = ["DOCKER_HOST", "DOCKER_CONTEXT"].filter((variable) => process.env[variable]);
  print([
    `Selected docker context ${name}: ${host}, ${description}.`,
    `Its certificate works for as long as your credential does, until ${issued.expiresAt.slice(0, 10)} at the latest.`,
    ...overriding.map((variable) => `${variable} overrides the selection in this shell: unset ${variable}`),
    "To build images: export DOCKER_BUILDKIT=0",
  ]);
}

async function fetchCertificate(flags: ContextFlags, request: string): Promise<Issued> {
  const client = await createServicesClient(flags);
  const body = { request, namespace: flags.namespace };
  return await client.send<Issued>("POST", "/v2/docker/certificates", body).catch((error: unknown) => {
    if (!(error instanceof NotFoundError)) throw error;
    throw new Error(
      `the services run a release without the Docker API; upgrade them, and add "docker-port": ${DEFAULT_PORTS.docker} to their services.json`,
    );
  });
}

function describe({ namespace, principal, isReadOnly }: Issued): string {
  const scope = namespace === "" ? "outside namespaces" : `namespace ${namespace}`;
  return `${scope}${principal === null ? "" : `, as ${principal}`}${isReadOnly ? ", read-only" : ""}`;
}

function printVariables(host: string, certificates: string): void {
  print(
    exportLines({
      DOCKER_HOST: host,
      DOCKER_TLS_VERIFY: "1",
      DOCKER_CERT_PATH: certificates,
      DOCKER_BUILDKIT: "0",
      // Testcontainers' reaper would mount Docker's socket, which agents do not have.
      TESTCONTAINERS_RYUK_DISABLED: "true",
    }),
  );
}

/** Falls back to the selected context, because the masters do not report the namespace of a revoked token. */
async function remove({ name, namespace }: ContextFlags): Promise<void> {
  const config = dockerConfigDirectory();
  const wanted = name ?? defaultName(namespace);
  const fallback = (name ?? namespace) === undefined ? await selectedContext(config) : undefined;
  for (const each of [wanted, fallback]) {
    if (each === undefined || (await ownerOfContext(config, each)) !== "tepui") continue;
    await removeContext(config, each);
    return print(`Removed docker context ${each}.`);
  }
  throw new Error(`Tepui has no docker context ${wanted} in ${config}`);
}
