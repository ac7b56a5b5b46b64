// Turns a password that a framework has written into a volume's mount options into the volume's secret.
import { splitPassword } from "../../contract/container-options/storage.ts";
import { isLocalDriver } from "../../contract/named-volumes.ts";
import type { ContainerInfo, Parameter, Volume } from "../../contract/types.ts";
import { mapIfChanged } from "../../kernel/lists.ts";
import { hidePasswords } from "../../kernel/volumes/passwords.ts";

/** @returns the same TaskInfo or ExecutorInfo if its container has no such password */
export function withPasswordsAsSecrets<Info extends { readonly container?: ContainerInfo }>(
  info: Info,
): Info {
  let { container } = info;
  if (container === undefined) return info;
  const { docker } = container;
  const volumes = container.volumes && mapIfChanged(container.volumes, withPasswordAsSecret);
  if (volumes !== undefined && volumes !== container.volumes) container = { ...container, volumes };
  const parameters = docker?.parameters && mapIfChanged(docker.parameters, withoutPassword);
  if (docker !== undefined && parameters !== undefined && parameters !== docker.parameters)
    container = { ...container, docker: { ...docker, parameters } };
  return container === info.container ? info : { ...info, container };
}

function withPasswordAsSecret(volume: Volume): Volume {
  const { source } = volume;
  const driver = source?.docker_volume;
  if (driver?.driver_options?.parameter === undefined || !isLocalDriver(driver.driver)) return volume;
  let password: string | undefined;
  const parameter = mapIfChanged(driver.driver_options.parameter, (each) => {
    const split = each.key === "o" ? splitPassword(each.value.trim()) : undefined;
    if (split?.password === undefined) return each;
    password = split.password;
    return { ...each, value: split.o };
  });
  if (password === undefined) return volume;
  const secret = source?.secret ?? { type: "VALUE", value: { data: Buffer.from(password) } };
  const docker_volume = { ...driver, driver_options: { parameter } };
  return { ...volume, source: { ...source, docker_volume, secret } };
}

/** Agents refuse `volume-opt`, and quote the parameter in the task's status. */
function withoutPassword(parameter: Parameter): Parameter {
  const { key, value } = parameter;
  return key.trim() === "mount" && value.includes("volume-opt")
    ? { key, value: hidePasswords(value) }
    : parameter;
}
