// Names the fields of a job or a service by the flags that set them, for errors of the commands that take no file.

const FLAGS: Readonly<Record<string, string>> = {
  id: "--name",
  name: "--name",
  instances: "--instances",
  parallel: "--parallel",
  gang: "--gang",
  cpus: "--cpus",
  mem: "--mem",
  gpus: "--gpus",
  priority: "--priority",
  timeLimitSeconds: "--time-limit",
  taskKillGracePeriodSeconds: "--grace-period",
  role: "--role",
  user: "--user",
  env: "--env",
  secrets: "--env-secret",
  networks: "--network",
  volumes: "--volume",
  ulimits: "--ulimit",
  image: "--image",
  privileged: "--privileged",
  cron: "--cron",
  timezone: "--timezone",
  dependencies: "--after",
  after: "--after",
};

const SECTIONS = /^(?:\/(?:run|container|docker|schedules\(\d+\))(?=\/|$))*/;

/** Returns `/` for a whole section, and the path itself for a field that no single flag sets. */
export function flagOfField(path: string): string {
  const [, field] = path.replace(SECTIONS, "").split(/[/(]/);
  if (field === undefined) return "/";
  return (Object.hasOwn(FLAGS, field) && FLAGS[field]) || path;
}
