// The flag `--config-file`.

import { InvalidArgumentError } from "commander";
import { CONFIG_MODE } from "../../contract/config-file.ts";
import type { ConfigFile } from "../../frameworks/shared/definitions/types.ts";
import { toFilePath } from "../../host/config/text-files.ts";
import { readContent } from "../../host/definitions/config-files.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { repeatable } from "./settings.ts";

export const configFileSetting = {
  flags: "--config-file <file:path>",
  description:
    "put a local file into the container, read-only, as nginx.conf:/etc/nginx/nginx.conf; append a mode such as :0555; repeatable",
  parse: repeatable(parseConfigFile),
} as const;

function parseConfigFile(text: string): ConfigFile {
  const [file = "", containerPath = "", mode, ...others] = text.split(":").map((part) => part.trim());
  const isMode = mode === undefined || CONFIG_MODE.test(mode);
  if (file === "" || containerPath === "" || !isMode || others.length > 0)
    throw new InvalidArgumentError(
      'It must be "FILE:/path/in/the/container", optionally with a mode such as ":0555".',
    );
  try {
    return { containerPath, ...readContent(toFilePath(file)), ...(mode === undefined ? {} : { mode }) };
  } catch (error) {
    throw new InvalidArgumentError(errorMessage(error));
  }
}
