// Handlers for the server itself: info, leader, plugins and logging.

import { errorReply, invalidJson, json, message, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../../shared/api/request.ts";
import type { ProcessContext } from "../context.ts";

/** The Marathon release whose API is implemented. */
const MARATHON_VERSION = "1.11.26";
const LOGGER = "tepui.services";
const LEVELS = ["trace", "debug", "info", "warn", "error"];
const SECOND_MS = 1_000;
/** The longest timer delay. A log level without a duration lasts this long. */
const FOREVER_MS = 2 ** 31 - 1;
const WELCOME = `Tepui services: a Marathon-compatible REST API.

List apps as JSON:     curl ORIGIN/v2/apps
List apps as a table:  tepui service ls
`;

export function welcome(_context: ProcessContext, { origin }: ApiRequest): Reply {
  return {
    status: 200,
    content: { kind: "text", type: "text/plain;charset=utf-8", text: WELCOME.replace("ORIGIN", origin) },
  };
}

export function getLeader({ serverInfo }: ProcessContext): Reply {
  return json({ leader: serverInfo.address });
}

export function deleteLeader({ abdicate }: ProcessContext): Reply {
  // Deferred so that the response is sent first.
  setImmediate(abdicate);
  return message(200, "Leadership abdicated");
}

export function listPlugins(): Reply {
  return json({ plugins: [] });
}

export function listLoggers({ verbosity }: ProcessContext): Reply {
  return json({ [LOGGER]: verbosity.level() > 0 ? "DEBUG" : "INFO" });
}

/** All logger names share one level. */
export function setLogLevel({ verbosity }: ProcessContext, request: ApiRequest): Reply {
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const { level, logger, durationSeconds } = Object(body.value) as Readonly<Record<string, unknown>>;
  const missing = Object.entries({ level, logger }).find(([, value]) => value === undefined);
  if (missing !== undefined)
    return invalidJson(
      `/${missing[0]}`,
      `'${missing[0]}' is undefined on object: ${JSON.stringify(body.value)}`,
    );
  if (typeof level !== "string") return invalidJson("/level", "error.expected.jsstring");
  if (!LEVELS.includes(level.toLowerCase())) return invalidJson("/level", "error.unknown.enum.literal");
  if (durationSeconds !== undefined && !Number.isSafeInteger(durationSeconds))
    return invalidJson("/durationSeconds", "error.expected.jsnumber");
  const isDetailed = LEVELS.indexOf(level.toLowerCase()) < LEVELS.indexOf("info");
  const durationMs = durationSeconds === undefined ? FOREVER_MS : Number(durationSeconds) * SECOND_MS;
  verbosity.set(isDetailed ? 1 : 0, Math.min(durationMs, FOREVER_MS));
  return json({
    level: level.toLowerCase(),
    logger,
    ...(durationSeconds === undefined ? {} : { durationSeconds }),
  });
}

/** Uses Marathon's format. The ZooKeeper fields are placeholders for clients that require them. */
export async function getInfo({ services, settings, serverInfo, rights }: ProcessContext): Promise<Reply> {
  const [hostname = "", port = ""] = splitAddress(serverInfo.address);
  const frameworkId = services?.state().frameworkId;
  const { policies, ...networks } = settings.namespaces;
  const visible = [...policies].filter(([name]) => rights?.mayView(`/${name}/%`) ?? true);
  return json({
    name: "marathon",
    version: MARATHON_VERSION,
    buildref: `tepui-${serverInfo.version}`,
    elected: true,
    supportsStrict: true,
    // During a recovery, a client must wait for a release, and not apply its parts one by one.
    ...((services === undefined || (await services.releases?.isSupported())) && { supportsReleases: true }),
    leader: serverInfo.address,
    frameworkId,
    marathon_config: {
      access_control_allow_origin: null,
      checkpoint: true,
      default_network_name: settings.defaultNetworkName ?? null,
      env_vars_prefix: null,
      executor: "//cmd",
      features: [...settings.features],
      framework_name: "marathon",
      ha: true,
      hostname,
      local_port_max: settings.localPortMax,
      local_port_min: settings.localPortMin,
      master: serverInfo.masters.join(","),
      mesos_bridge_name: settings.mesosBridgeName,
      mesos_leader_ui_url: `http://${serverInfo.masters[0]}/`,
      mesos_role: settings.mesosRole,
      mesos_user: "root",
      new_group_enforce_role: settings.newGroupEnforceRole === "top" ? "Top" : "Off",
      webui_url: null,
    },
    zookeeper_config: {
      zk: "",
      zk_connection_timeout: 0,
      zk_max_versions: 0,
      zk_session_timeout: 0,
      zk_timeout: 0,
    },
    http_config: { http_port: Number(port), https_port: 0 },
    ...(visible.length === 0 ? {} : { namespaces: { policies: Object.fromEntries(visible), ...networks } }),
  });
}

function splitAddress(address: string): readonly string[] {
  const colon = address.lastIndexOf(":");
  return [address.slice(0, colon), address.slice(colon + 1)];
}
