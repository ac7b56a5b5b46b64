// The rules for values that both definitions and tasks have. A redacted value keeps the syntax that validation and the
// workload policy require, so that a fork can still launch the task.
import {
  ADDRESS_LABEL,
  ALIAS_LABEL,
  INTERNAL_LABEL,
  LINK_LABEL,
  SCOPE_LABEL,
  SERVICE_LABEL,
  VIP_LABEL_PREFIX,
} from "../../../contract/cluster-network.ts";
import { RUN_OPTIONS_PARAMETER } from "../../../contract/container-options/run-options.ts";
import { localPath } from "../../../contract/container-options/uris.ts";
import { isLabelName } from "../../../contract/labels.ts";
import {
  LAYER_EXISTS_PARAMETER,
  LAYER_ONLY_PARAMETER,
  LAYER_PARAMETER,
} from "../../../contract/layers/request.ts";
import { configKeyOf } from "../../../frameworks/runtime/config-store.ts";
import type { Hide } from "./placeholders.ts";
import { allow, byKey, kept, keptIf, pairs, type Rule, table, text } from "./rules.ts";

/** The labels that Tepui interprets, apart from the settings in contract/labels.ts. */
const interpretedLabel = table(`
  ${ADDRESS_LABEL} ${ALIAS_LABEL} ${INTERNAL_LABEL} ${LINK_LABEL} ${SCOPE_LABEL} ${SERVICE_LABEL} network-scope network-name
  TEPUI_WORKLOAD TEPUI_CREATED_BY TEPUI_PLACEMENT TEPUI_RESTART_GROUP TEPUI_DEMAND TEPUI_GANG GPU_SCHEDULING_BEHAVIOR
  TEPUI_PREEMPTIBLE TEPUI_LOST_SECONDS TEPUI_DOCKER_TEMPLATES tepui.member tepui.top-scope
  TEPUI_DELEGATE_CGROUP TEPUI_PIDS_LIMIT TEPUI_SHRINK_LIMITS TEPUI_TASK_CGROUP TEPUI_TASK_GPUS TEPUI_DOCKER_SERVICE
  tepui.launch.failure tepui.end.cause tepui.end.kill-cause tepui.end.exit-code tepui.image.digest tepui.image.healthcheck
  tepui.end.peak-memory-bytes tepui.oom-kills tepui.idle-gpus
  tepui.network-addresses tepui.docker.container tepui.docker.created-by MARATHON_SINGLE_INSTANCE_APP
  com.docker.compose.project com.docker.compose.service com.docker.compose.oneoff com.docker.stack.namespace`);

const virtualAddress = keptIf(/^\s*[\w./-]+:\d+\s*$/);

export function labelRule(key: string): Rule {
  if (key.toUpperCase().startsWith(VIP_LABEL_PREFIX)) return virtualAddress;
  return isLabelName(key) ? kept : interpretedLabel(key);
}

export const labels: Rule = byKey(labelRule);

/** Other messages may quote a definition or a task's output. */
export const statusMessage: Rule = keptIf(
  /^(?:Command exited with status \d{1,3}|Framework has been removed)$/,
);

export const skips: Rule = allow("reason about");

/** `NAME=value` */
export const assignment: Rule = text((value, hide) => {
  const [name = ""] = /^[\w.-]+=(?!=*$)/.exec(value) ?? [];
  return name + hide(value.slice(name.length));
});

export const absolutePath: Rule = text((value, hide) => (value.length <= 1 ? value : `/${hide(value)}`));

/** A path on the agent stays, like that of a mount, because the workload policy decides on it. */
export const uri: Rule = text((value, hide) =>
  localPath(value) === undefined ? `https://redacted.invalid/${hide(value)}` : value,
);

function commaSeparated(allowed: RegExp): Rule {
  return text((value, hide) =>
    value
      .split(",")
      .map((option) => (allowed.test(option.trim()) ? option : hide(option)))
      .join(","),
  );
}

export const volumeOptionRule = table("type device subpath size nocopy mode encoding uid dvdi/driver", {
  o: commaSeparated(/^(?:bind|ro|rw|(?:addr|ip|vers|nfsvers|size)=[\w.:[\]-]+)$/),
});

export const dockerParameters: Rule = pairs(
  table(
    `${LAYER_PARAMETER} ${LAYER_EXISTS_PARAMETER} ${LAYER_ONLY_PARAMETER} ${RUN_OPTIONS_PARAMETER.key}
    add-host bare cap-add cap-drop cpus device docker-socket group-add init interactive ipc memory memory-reservation net
    network pid pids-limit privileged read-only security-opt shm-size stop-signal tmpfs tty ulimit user volume volume-driver`,
    {
      env: assignment,
      label: assignment,
      sysctl: assignment,
      workdir: absolutePath,
      "log-opt": (value, hide, parent) =>
        (/^max-(size|file)=/.test(String(value)) ? kept : assignment)(value, hide, parent),
      mount: commaSeparated(
        /^(?:type|source|src|target|destination|dst|readonly|ro|(?:bind|tmpfs)-[a-z-]+|volume-(?:nocopy|subpath))(?:=|$)/,
      ),
    },
  ),
);

/**
 * A config file's key is the digest of its content, which would confirm a guess. The redacted file contains the placeholder
 * of that key, and its own key is again its digest, as the frameworks expect.
 */
export function redactConfigKey(key: string, hide: Hide): string {
  return configKeyOf({ content: hide(key) });
}
