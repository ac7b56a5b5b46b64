// Builds the volumes of config files. Each refers to the file in the framework's store, which the masters read at launch.
import { CONFIG_DRIVER, configFileVolume } from "../../../contract/config-file.ts";
import type { Secret, TaskInfo, Volume } from "../../../contract/types.ts";
import { configKeyOf } from "../../runtime/config-store.ts";
import type { ConfigFile } from "../definitions/types.ts";
import { SERVICES_STORE } from "./secrets.ts";

/** Avoids hashing a file again for every instance. */
const keys = new WeakMap<ConfigFile, string>();

export function configVolumesOf(
  configs: readonly ConfigFile[] = [],
  store = SERVICES_STORE,
): readonly Volume[] {
  return configs.map((file) => {
    const key = keys.get(file) ?? configKeyOf(file);
    keys.set(file, key);
    const reference = { name: `${store}/${key}` };
    return configFileVolume({ ...file, encoding: "base64" }, { type: "REFERENCE", reference });
  });
}

/** For the check of a definition that is not stored yet: the masters could not resolve the references to its files. */
export function withBlankConfigs(task: TaskInfo): TaskInfo {
  if (task.container?.volumes === undefined) return task;
  const secret: Secret = { type: "VALUE", value: { data: new TextEncoder().encode("\n") } };
  const volumes = task.container.volumes.map((volume) =>
    volume.source?.docker_volume?.driver === CONFIG_DRIVER
      ? { ...volume, source: { ...volume.source, secret } }
      : volume,
  );
  return { ...task, container: { ...task.container, volumes } };
}
