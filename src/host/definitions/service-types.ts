// The responses of Marathon's routes that the CLI reads. Their types come from the functions that render them.
import type { AppRenderer } from "../../frameworks/services/api/render/apps.ts";
import type { renderDeployment } from "../../frameworks/services/api/render/deployments.ts";
import type { renderPodStatus } from "../../frameworks/services/api/render/pods.ts";
import type { renderTask } from "../../frameworks/services/api/render/tasks.ts";
import type { AppDefinition, PodDefinition } from "../../frameworks/services/definitions/types.ts";

export type DeploymentView = ReturnType<typeof renderDeployment>;
export type AppView = AppDefinition & ReturnType<AppRenderer["render"]>;
export type TaskView = ReturnType<typeof renderTask>;
export type PodView = PodDefinition;
export type PodStatusView = ReturnType<typeof renderPodStatus> & { readonly spec: PodView };
