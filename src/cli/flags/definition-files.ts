// The files of the `apply` commands, which are arguments or follow `-f`, as with kubectl.
import { type Command, InvalidArgumentError, Option } from "commander";
import type { VariableValues } from "../../host/definitions/variables.ts";
import { repeatable, type Setting } from "./settings.ts";

export const dropVolumesSetting = {
  flags: "--drop-volumes",
  description: "unmount the volumes that the new definition omits, and retain their data",
} as const satisfies Setting;

/** The action's first argument has all files. `--file` is not a setting, so that no variable can add a file. */
export function withFiles(command: Command): Command {
  return command
    .argument("[file...]", "a JSON or YAML file, or - for standard input")
    .option("-f, --file <file>", "the same as the argument; can be repeated", repeatable(String))
    .addOption(setOption())
    .hook("preAction", () => {
      const files = [...(command.getOptionValue("file") ?? []), ...command.processedArgs[0]];
      if (files.length === 0) command.error("error: missing required argument 'file'");
      command.processedArgs[0] = files;
    });
}

export interface FileFlags {
  readonly set?: VariableValues;
}

export function setOption(): Option {
  return new Option("--set <name=value>", "set a variable that a file declares; can be repeated").argParser(
    (text, values: VariableValues = {}) => {
      const [, name, value = ""] = /^\s*([^=\s]+)\s*=(.*)$/s.exec(text) ?? [];
      if (name === undefined) throw new InvalidArgumentError("It must be NAME=VALUE, such as tag=1.8.0.");
      return { ...values, [name]: value };
    },
  );
}
