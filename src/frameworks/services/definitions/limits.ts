// Limits on the counts and sizes in apps, pods and groups.

/** The id of an app, a pod or a group. Every level is a group. */
export const SERVICE_PATH_CHARACTERS_MAX = 255;
export const SERVICE_PATH_LEVELS_MAX = 32;
/** The containers of one pod. */
export const POD_CONTAINERS_MAX = 100;
/** The ports of one app, or the endpoints of one pod. */
export const PORTS_PER_SERVICE_MAX = 2_000;
/** The health checks of one app. The scheduler runs each for every instance. */
export const HEALTH_CHECKS_MAX = 20;
/** The apps, pods and groups of one namespace. */
export const NAMESPACE_SERVICES_MAX = 5_000;
/** The service ports of one namespace's apps. The cluster assigns about 55,000. */
export const NAMESPACE_SERVICE_PORTS_MAX = 10_000;
