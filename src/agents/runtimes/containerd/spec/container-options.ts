// Collects the inputs of a container's OCI runtime spec from the container spec, the image and the agent's settings.

import { constants } from "node:fs";
import { open, readFile } from "node:fs/promises";
import { withAllCapabilities } from "../../../../contract/container-options/capabilities.ts";
import type { CdiMount } from "../../../../contract/devices/cdi-specs.ts";
import type { ContainerSpec } from "../../../runtime.ts";
import type { Account } from "../../accounts.ts";
import type { HostUser } from "../../host-users.ts";
import type { Mount } from "../client/methods.ts";
import { DEFAULT_CDI_DIRS } from "../default-paths.ts";
import { cdiDevicesOf, nodesOf } from "../devices/cdi.ts";
import { withoutMknod } from "../devices/gpus.ts";
import type { ReadyImage } from "../images/image-store.ts";
import { cgroupPathOf, type Session } from "../session.ts";
import { linuxOptionsOf } from "./bound-user.ts";
import { etcFileMounts } from "./etc-files.ts";
import { hostLogin } from "./host-login.ts";
import { resolveUser } from "./image-accounts.ts";
import { argvOf } from "./image-command.ts";
import { prepareImageVolumes } from "./image-volumes.ts";
import { withInitProcess } from "./init-process.ts";
import { devicesOf, seccompFilterFor } from "./isolation.ts";
import { mountedLast } from "./mount-order.ts";
import { type OciMount, prepareMounts } from "./mounts.ts";
import { mergeEnvironment, mountsOf, type OciOptions } from "./oci-spec.ts";
import { podIpc } from "./pod-ipc.ts";

/**
 * @param root the mounts of the container's root file system
 * @throws RuntimeFailure if a requested option cannot be provided
 */
export async function containerOptions(
  session: Session,
  spec: ContainerSpec,
  image: ReadyImage,
  root: readonly Mount[],
  account: HostUser,
  hostFiles: readonly string[],
): Promise<OciOptions> {
  const { sandbox, sandboxMount } = spec;
  const requested = withAllCapabilities(linuxOptionsOf(spec), await readFile("/proc/self/status", "latin1"));
  const linux = spec.gpus?.possible === undefined ? requested : withoutMknod(requested);
  const isBare = linux.isBare === true;
  const command = argvOf(spec, image);
  await chownSandbox(sandbox, account);
  const { given, possible } = await cdiDevicesOf(spec, session.isolation.cdiDirs ?? DEFAULT_CDI_DIRS);
  // Apply the spec-level edits (drivers, libraries) of GPUs that may be added later, too.
  const shared = [...given, ...possible].map((device) => device.shared);
  const edits = [...new Set([...shared, ...given.map(({ own }) => own)])];
  const hidden = possible.filter((device) => !given.includes(device)).map(({ own }) => own);
  const { argv, mounts } =
    linux.hasInit === true ? await withInitProcess(command) : { argv: command, mounts: [] };
  const imageVolumes = await prepareImageVolumes(image, root, account);
  const login = await hostLogin(session, spec, image, root, account);
  const defaults = [...(isBare ? [] : image.settings.env), ...login.env];
  const options: OciOptions = {
    argv,
    env: [
      ...mergeEnvironment(defaults, spec.environment, spec.agentVariables),
      ...edits.flatMap(({ env = [] }) => env),
    ],
    account: withIds(
      await withGroups(account, linux.groups ?? [], image, root),
      edits.flatMap(({ additionalGids = [] }) => additionalGids),
    ),
    sandbox,
    sandboxMount,
    workingDir: workingDirOf(spec, image),
    volumes: spec.volumes ?? [],
    imageVolumes: linux.hasReadOnlyRoot === true ? imageVolumes : [],
    mounts: [
      ...mounts,
      ...edits.flatMap((each) => (each.mounts ?? []).map(mountOfCdi)),
      ...(await etcFileMounts(session, spec)),
      ...login.mounts,
      ...(await prepareMounts(session, spec, account)),
    ],
    linux,
    ipc: linux.podIpc === undefined ? undefined : await podIpc(session, linux.podIpc),
    devices: await devicesOf(session.isolation, linux, await nodesOf(edits, account)),
    hiddenDevices: await nodesOf(hidden, account),
    hooks: edits.flatMap(({ hooks = [] }) => hooks),
    seccomp: await seccompFilterFor(session.isolation, linux),
    hostFiles,
    resolvConf: spec.resolvConf,
    network: spec.joined,
    cgroupPath: `/${cgroupPathOf(session, spec.id)}`,
    limits: spec.limits,
    terminal: spec.terminal,
    limitSwap: session.limitSwap,
    cgroupVersion: session.cgroups.primary?.version ?? 1,
    oomScoreAdj: session.cgroups.oomScoreAdj(spec),
  };
  return { ...options, mountedLast: await mountedLast(spec, mountsOf(options)) };
}

export function workingDirOf(
  { workingFolder, linux, sandboxMount, hasUpload }: ContainerSpec,
  image: ReadyImage,
): string {
  if (hasUpload === true) return workingFolder ?? sandboxMount;
  return workingFolder ?? (image.settings.workingDir || (linux?.isBare === true ? "/" : sandboxMount));
}

/** The agent made a host user the sandbox's owner, but the user may have a different UID in the image. */
async function chownSandbox(sandbox: string, { uid, gid }: Account): Promise<void> {
  if (uid === 0) return;
  await using dir = await open(sandbox, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  await dir.chown(uid, gid);
}

function mountOfCdi({
  hostPath,
  containerPath,
  type = "bind",
  options = ["rbind", "ro"],
}: CdiMount): OciMount {
  return { destination: containerPath, type, source: hostPath, options };
}

function withIds(account: Account, groups: readonly number[]): Account {
  return { ...account, groups: [...new Set([...account.groups, ...groups])] };
}

async function withGroups(
  account: Account,
  names: readonly string[],
  image: ReadyImage,
  root: readonly Mount[],
): Promise<Account> {
  const added = await Promise.all(
    names.map(async (name) => (await resolveUser(`0:${name}`, image.name, root)).gid),
  );
  return withIds(account, added);
}
