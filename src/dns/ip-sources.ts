// The sources of a task's IP address, with Mesos-DNS' names.

export const IP_SOURCES = ["netinfo", "host", "mesos", "docker"] as const;
export type IpSource = (typeof IP_SOURCES)[number];
