// Maps a flag to its environment variable: TEPUI_ plus the flag's name, unless that variable already means something
// else.

type Environment = Readonly<Record<string, string | undefined>>;

interface RenamedVariable {
  readonly variable: string;
  /** Whether the old variable, given its value, is meant for this flag. */
  readonly acceptsOldName: (text: string, environment: Environment) => boolean;
}

const isBoolean = (text: string): boolean => /^\s*(|1|0|true|false|yes|no|y|n|on|off)\s*$/i.test(text);
const isOutsideJob = (_text: string, environment: Environment): boolean =>
  environment.TEPUI_JOB === undefined;

/** Keyed by the setting's `flags`. */
const RENAMED_VARIABLES: Readonly<Record<string, RenamedVariable>> = {
  // TEPUI_SECRET is the password of TEPUI_PRINCIPAL.
  "--secret": {
    variable: "TEPUI_STORE_SECRET",
    acceptsOldName: (text, environment) => isBoolean(text) && environment.TEPUI_PRINCIPAL === undefined,
  },
  // The tasks of a job get TEPUI_RUN and TEPUI_INSTANCES.
  "--run <id>": { variable: "TEPUI_RUN_ID", acceptsOldName: isOutsideJob },
  "--instances <n>": { variable: "TEPUI_INSTANCE_COUNT", acceptsOldName: isOutsideJob },
  // TEPUI_JOIN was both a master's switch and an agent's invitation.
  "--join": { variable: "TEPUI_MASTER_JOIN", acceptsOldName: isBoolean },
  "--join <invitation>": { variable: "TEPUI_INVITATION", acceptsOldName: (text) => !isBoolean(text) },
  // TEPUI_MASTERS holds the addresses of masters for frameworks.
  "--masters <n>": { variable: "TEPUI_MASTER_COUNT", acceptsOldName: (text) => /^\s*\d+\s*$/.test(text) },
};

export function environmentVariable(flags: string, longName: string, environment: Environment): string {
  const defaultName = `TEPUI_${longName.toUpperCase().replaceAll("-", "_")}`;
  const renamed = RENAMED_VARIABLES[flags.slice(flags.indexOf("--"))];
  if (renamed === undefined) return defaultName;
  const text = environment[defaultName];
  const isOld =
    environment[renamed.variable] === undefined &&
    text !== undefined &&
    renamed.acceptsOldName(text, environment);
  return isOld ? defaultName : renamed.variable;
}
