// The log drivers and log options of containers and services.
import { type JsonType, textMap } from "./decode.ts";

type Options = Readonly<Record<string, string>>;

export const LOG_OPTIONS: readonly string[] = ["max-size", "max-file"];
export const NO_LOG_DRIVERS =
  "agents keep the output in files, for docker logs. An admin can forward it with tepui log-forwarding";

export const logOptions: JsonType = {
  ...textMap,
  decode(value, path, warn) {
    const options = textMap.decode(value, path, warn) as Options;
    for (const key of Object.keys(options).filter((each) => !LOG_OPTIONS.includes(each)))
      warn(`${path}.${key} is ignored: only ${LOG_OPTIONS.join(" and ")} apply`);
    return options;
  },
};

/** For viewers: the options of other log drivers include tokens. */
export function redactLogOptions(options: Options): Options {
  return Object.fromEntries(
    Object.entries(options).map(([key, value]) => [key, LOG_OPTIONS.includes(key) ? value : "(redacted)"]),
  );
}
