// Formats a process' settings for its `/flags` endpoint, with credentials masked.

/** Uses Mesos' snake_case names, such as `work_dir`, and masks the user and password in URLs. */
export function reportedFlags(flags: object): Record<string, string> {
  const named = Object.entries(flags).map(([name, value]): [string, string] => [
    name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
    String(value).replace(/^(\w+:\/\/)[^/]*@/, "$1***@"),
  ]);
  return { ...Object.fromEntries(named), ...maskDockerConfig(flags) };
}

/** The value may be inline registry credentials rather than a path. */
function maskDockerConfig(flags: object): Record<string, string> {
  const text = "dockerConfig" in flags ? String(flags.dockerConfig) : "";
  return text.trim().startsWith("{") ? { docker_config: "***" } : {};
}
